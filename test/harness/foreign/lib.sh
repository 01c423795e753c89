# What the shell files share. A check is one line: "ok: ...", "FAILED: ..." or "skipped: ...".

# check NAME WANT GOT
check() {
  if [ "$2" = "$3" ]; then echo "ok: $1"; else echo "FAILED: $1: wanted <${2:0:200}>, got <${3:0:200}>"; fi
}

# have COMMAND PACKAGE...: whether the command is here, after an attempt to install what brings it.
have() {
  local command="$1"; shift
  command -v "$command" >/dev/null && return 0
  [ "$(id -u)" -eq 0 ] && command -v apt-get >/dev/null || return 1
  apt-get update -qq >/dev/null 2>&1
  apt-get install -y -qq --no-install-recommends "$@" >/dev/null 2>&1
  command -v "$command" >/dev/null
}

# find_jars [PROFILE]: sets $jars to the class path of Apache Kafka's clients, tools and servers, and of what a profile of pom.xml adds.
# Maven fetches them unless they are cached. Fails with $why.
find_jars() {
  why=
  have javac openjdk-17-jdk-headless || { why="there is no JDK and none can be installed"; return 1; }
  local version folder
  version=$(sed -n 's/.*<kafka>\(.*\)<\/kafka>.*/\1/p' pom.xml)
  folder="$KONTIKI_FOREIGN_CACHE/jars-$version${1:+-$1}"
  if [ -f "$folder/kafka-clients-$version.jar" ] && [ -f "$folder/kafka-tools-$version.jar" ]; then jars="$folder/*"; return 0; fi
  have mvn maven || { why="there is no Maven and none can be installed"; return 1; }
  rm -rf "$folder" "$folder.new"
  mvn -q -B -f pom.xml ${1:+-P "$1"} dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$folder.new" >&2 && mv "$folder.new" "$folder" || { why="Maven cannot fetch Kafka's jars: see its errors above, and check the access to Maven Central"; return 1; }
  jars="$folder/*"
}

# find_servers VERSION [PROFILE]: fetches that version of Apache Kafka, with its ZooKeeper if it has one, into the
# cache's directory jars-VERSION[-PROFILE]. Fails with $why.
find_servers() {
  local folder="$KONTIKI_FOREIGN_CACHE/jars-$1${2:+-$2}"
  [ -f "$folder/kafka_2.13-$1.jar" ] && return 0
  have mvn maven || { why="there is no Maven and none can be installed"; return 1; }
  rm -rf "$folder" "$folder.new"
  mvn -q -B -f pom.xml -Dkafka="$1" ${2:+-P "$2"} dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$folder.new" >&2 && mv "$folder.new" "$folder" || { why="Maven cannot fetch Kafka $1"; return 1; }
}

# find_client VERSION: sets $client to the class path of the Java client of that version alone. After find_jars.
find_client() {
  local folder="$KONTIKI_FOREIGN_CACHE/clients-$1" base="${jars%/\*}"
  if [ ! -f "$folder/kafka-clients-$1.jar" ]; then
    have mvn maven && mvn -q -B dependency:copy -Dartifact="org.apache.kafka:kafka-clients:$1" -DoutputDirectory="$folder" >&2 || { why="Maven cannot fetch it"; return 1; }
  fi
  client="$folder/kafka-clients-$1.jar:$(echo "$base"/slf4j-*.jar "$base"/lz4-*.jar "$base"/snappy-*.jar "$base"/zstd-*.jar | tr ' ' :)"
}

# find_librdkafka: sets $python to one that has confluent-kafka, in an environment of its own. Fails with $why.
find_librdkafka() {
  local version=2.17.0
  python="$KONTIKI_FOREIGN_CACHE/python-$version/bin/python"
  "$python" -c 'import confluent_kafka' 2>/dev/null && return 0
  if have python3 python3 python3-venv; then
    rm -rf "$KONTIKI_FOREIGN_CACHE/python-$version"
    python3 -m venv "$KONTIKI_FOREIGN_CACHE/python-$version" >&2 && "$python" -m pip install -q --disable-pip-version-check "confluent-kafka==$version" >&2
  fi
  "$python" -c 'import confluent_kafka' 2>/dev/null && return 0
  why="confluent-kafka is not here and pip cannot install it"
  return 1
}

# find_confluent_js: exports CONFLUENT_JS, a folder that has Confluent's client for JavaScript. Its binding is built around the librdkafka that came with Python's client, since
# its install script wants to download one. Fails with $why.
find_confluent_js() {
  local version=1.11.1 package headers
  export CONFLUENT_JS="$KONTIKI_FOREIGN_CACHE/confluent-js-$version-$(node -p process.versions.modules)"
  [ -f "$CONFLUENT_JS/built" ] && return 0
  find_librdkafka || return 1
  have g++ g++ && have make make || { why="there is no compiler and none can be installed"; return 1; }
  rm -rf "$CONFLUENT_JS"
  mkdir -p "$CONFLUENT_JS/lib"
  package="$CONFLUENT_JS/node_modules/@confluentinc/kafka-javascript"
  headers=$(node -p 'require("path").resolve(process.execPath, "../..")') # where Node brought them; else node-gyp fetches them
  (
    set -e
    cd "$CONFLUENT_JS"
    echo '{"private":true}' >package.json
    npm install --ignore-scripts --no-audit --no-fund --loglevel=error "@confluentinc/kafka-javascript@$version" node-gyp@11.5.0
    ln -s "$("$python" -c 'import confluent_kafka, glob, os; print(glob.glob(os.path.dirname(confluent_kafka.__file__) + "/../confluent_kafka.libs/librdkafka-*")[0])')" lib/
    ln -s "$(basename lib/librdkafka-*)" lib/librdkafka.so
    touch "$package/deps/librdkafka/config.h"
    linked="-L$PWD/lib -Wl,-rpath,$PWD/lib"
    g++ -std=c++17 -shared -fPIC -O1 "$package"/deps/librdkafka/src-cpp/*.cpp -o lib/librdkafka++.so $linked -lrdkafka
    export BUILD_LIBRDKAFKA=0 LDFLAGS="$linked" CXXFLAGS="-O1 -I$package/deps/librdkafka/src -I$package/deps/librdkafka/src-cpp"
    cd "$package"
    "$CONFLUENT_JS/node_modules/.bin/node-gyp" rebuild -j 2 $([ -f "$headers/include/node/node.h" ] && echo "--nodedir=$headers")
    touch "$CONFLUENT_JS/built"
  ) >&2 && return 0
  why="it cannot be built"
  return 1
}

# find_platformatic VERSION: exports PLATFORMATIC, a directory that has that version of @platformatic/kafka. Fails with $why.
find_platformatic() {
  local version=$1
  export PLATFORMATIC="$KONTIKI_FOREIGN_CACHE/platformatic-$version"
  [ -f "$PLATFORMATIC/package-lock.json" ] && return 0
  mkdir -p "$PLATFORMATIC"
  echo '{"private":true}' >"$PLATFORMATIC/package.json"
  npm install --prefix "$PLATFORMATIC" --ignore-scripts --no-audit --no-fund --loglevel=error "@platformatic/kafka@$version" >&2 && return 0
  why="npm cannot install it"
  return 1
}

# build_go: the copy jobs of go/, as programs in the cache. Fails with $why.
build_go() {
  have go golang-go || { why="there is no Go and none can be installed"; return 1; }
  mkdir -p "$KONTIKI_FOREIGN_CACHE/go"
  (cd go && go build -o "$KONTIKI_FOREIGN_CACHE/go/" ./...) >&2 || { why="Go cannot fetch or build the clients"; return 1; }
}
