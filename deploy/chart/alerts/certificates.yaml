groups:
  # These rules select one scrape job, whose name must match the job label in the expressions.
  - name: kontiki-certificates
    rules:
      - alert: KontikiCertificateExpires
        expr: (kontiki_tls_certificate_expires_seconds{job="kontiki"} > 0) - time() < 7 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The certificate of listener {{ $labels.listener }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}'
          runbook: 'Replace the key store file, or the Secret in tls.existingSecret on Kubernetes; nodes load the new certificate without a restart. With cert-manager, kubectl describe certificate shows why it was not renewed.'

      - alert: KontikiCertificateRefused
        expr: kontiki_tls_certificate_refused{job="kontiki"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} cannot load the new certificate for listener {{ $labels.listener }}'
          runbook: 'The previous certificate stays in use until it expires, but the node would fail to restart. The log of the node shows what is wrong with the new files.'
