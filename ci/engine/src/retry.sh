#!/bin/sh
# Repeats a command for five minutes while it exits with 75 (EX_TEMPFAIL).
retry() {
  waited=0 pause=1
  while :; do
    "$@" && code=0 || code=$?
    if [ "$code" != 75 ] || [ "$waited" -ge 300 ]; then return "$code"; fi
    echo "Trying again in $pause s." >&2
    sleep "$pause"
    waited=$((waited + pause)) pause=$((pause < 8 ? pause * 2 : 8))
  done
}

# request FILE CURL_ARGUMENT...: calls the server with the job's token, and writes the response to the file.
request() {
  file=$1
  shift
  status=$(curl -sS --connect-timeout 10 -H "Authorization: Bearer $TOKEN" -o "$file" -w '%{http_code}' "$@") || case $? in
    # The name, the connection, the TLS handshake or the transfer failed.
    5 | 6 | 7 | 16 | 18 | 28 | 35 | 52 | 55 | 56 | 92) return 75 ;;
    *) return 1 ;;
  esac
  [ "$status" != 200 ] || return 0
  echo "The server responded with $status: $(head -c 4096 "$file")" >&2
  if grep -q 'is lost from storage' "$file"; then return 1; fi
  case $status in 408 | 429 | 5??) return 75 ;; *) return 1 ;; esac
}
