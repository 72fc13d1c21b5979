# Connects to peers as the member's next start would. Arguments: PID CERTIFICATE KEY [URL...] -- [URL...]
# The first URLs are tried with the certificate, and the others through the proxy of the process.
main() {
    pid=$1 certificate=$2 key=$3 trial=try_certificate
    shift 3
    command -v curl >/dev/null 2>&1 || finish ok
    for url in "$@"; do
        if [ "$url" = -- ]; then trial=try_proxy; else "$trial" "$url" & fi
    done
    wait
    finish ok
}

# Only these alerts show that the peer's process does not trust the certificate. Its own is not verified here.
try_certificate() { # URL
    for _ in 1 2 3 4 5 6 7 8; do
        error=$(from_file "$certificate" request_with_certificate "$1" 2>&1) && return 0
        case $error in
            *'alert unknown ca'* | *'alert bad certificate'* | *'CA is unknown'* | *'Certificate is bad'*)
                emit rejected "$1"
                return 0
                ;;
            # With TLS 1.3, the end of the connection can overtake the alert.
            *'reset by peer'* | *'Broken pipe'* | *'errno 104'* | *'errno 32'* | *'(16)'* | *'(55)'*) ;;
            *) return 0 ;;
        esac
    done
}

# The certificate is on standard input.
request_with_certificate() { # URL
    from_file "$key" curl -q -g -sS -k --noproxy '*' -m 3 -o /dev/null --cert /dev/fd/3 --key /dev/fd/0 --url "$1/version" 3<&0
}

# The proxy's URL may have a password, so it stays off the command line.
try_proxy() { # URL
    proxy=$(tr '\000' '\n' <"/proc/$pid/environ" | grep -i "^${1%%:*}_proxy=." | sort | head -n 1) 2>/dev/null
    [ -n "$proxy" ] || return 0
    codes=$(
        unset NO_PROXY no_proxy
        http_proxy=${proxy#*=} https_proxy=${proxy#*=} curl -q -g -s -k -m 3 -o /dev/null -w '%{http_connect} %{http_code}' --url "$1/version"
    )
    case $codes in *200*) ;; *) emit cut-off "$1" ;; esac
}
