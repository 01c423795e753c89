# One node with three volumes.
controller:
  replicas: 1
  storage:
    additional:
      - {name: b}
      - {name: large, size: 2Ti, className: hdd}
