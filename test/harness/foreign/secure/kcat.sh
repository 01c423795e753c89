#!/usr/bin/env bash
# kcat at listeners that let nobody in who does not belong. It speaks no OAUTHBEARER but with an identity provider.
set -u
cd "$(dirname "$0")/.."
. ./lib.sh
files=$SECURE_FOLDER
as() { echo "-X ssl.certificate.location=$files/$1.crt -X ssl.key.location=$files/$1.key"; }
tls="-b $SECURE_SSL -X security.protocol=ssl -X ssl.ca.location=$files/ca.pem"
k() { timeout 15 kcat "$@"; }
login() { # MECHANISM PASSWORD WORDS...
  local mechanism=$1 password=$2; shift 2
  k -b "$SECURE_SASL" -X security.protocol=sasl_ssl -X "ssl.ca.location=$files/ca.pem" -X "sasl.mechanism=$mechanism" -X sasl.username=alice -X "sasl.password=$password" "$@"
}
# What kcat says first, but for the words that it is asked for. It tries again until it is stopped, so that the time is its patience.
says() { grep -oE -m1 "$1" | head -n 1; }

echo "kcat, TLS" | k $tls $(as alice) -P -t open
check "kcat: TLS with a certificate: writes and reads" "kcat, TLS" "$(k $tls $(as alice) -C -t open -o beginning -e -q 2>/dev/null | grep -x 'kcat, TLS')"
for mechanism in PLAIN SCRAM-SHA-256 SCRAM-SHA-512; do
  echo "kcat, $mechanism" | login "$mechanism" "$SECURE_PASSWORD" -P -t open
  check "kcat: $mechanism: writes and reads" "kcat, $mechanism" "$(login "$mechanism" "$SECURE_PASSWORD" -C -t open -o beginning -e -q 2>/dev/null | grep -x "kcat, $mechanism")"
  check "kcat: a wrong password by $mechanism: told at once" "SASL authentication error: Authentication failed" "$(login "$mechanism" wrong -L -m 1 2>&1 | says 'SASL authentication error: Authentication failed')"
done
check "kcat: a certificate of an unknown authority: told at once" "alert unknown ca" "$(k $tls $(as stranger) -L -m 1 2>&1 | says 'alert (unknown ca|certificate unknown)' | sed 's/certificate unknown/unknown ca/')"
check "kcat: a certificate that has expired: told at once" "alert certificate" "$(k $tls $(as late) -L -m 1 2>&1 | says 'alert certificate')"
check "kcat: no certificate: told at once" "alert" "$(k $tls -L -m 1 2>&1 | says 'alert (certificate required|bad certificate)' | cut -d ' ' -f 1)"
check "kcat: a server of an unknown authority: told at once" "certificate verify failed" "$(k $tls $(as alice) -X "ssl.ca.location=$files/stranger-ca.pem" -L -m 1 2>&1 | says 'certificate verify failed')"
check "kcat: a topic that it may not see: told at once" "Topic authorization failed" "$(echo no | k $tls $(as alice) -P -t closed 2>&1 | says 'Topic authorization failed')"
