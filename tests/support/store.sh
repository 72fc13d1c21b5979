# shellcheck shell=bash
# shellcheck disable=SC2034,SC2120 # the variables are for the caller, and the arguments are optional
# Lets one script run against each kind of store, which STORE_KIND names. Source it after tests/support/lib.sh.
#
#   start_store, kill_store, launch_store    start it, begin an outage, and end that
#   relay_store                              sends Quorate's requests through the relay for `faults`
#   object BUCKET/KEY [CURL OPTION...]       sends a request
#   store_keys BUCKET
#   use_shared_state [LINE...]
#   with_wrong_secret CMD...
. "$TESTS/support/s3.sh"
. "$TESTS/support/azure.sh"

case ${STORE_KIND:-s3} in
  s3)
    STORE_URL=s3://quorate
    start_store() { start_s3; }
    kill_store() { kill_s3; }
    launch_store() { launch_s3; }
    relay_store() {
      start_relay
      AWS_ENDPOINT_URL=$RELAY
    }
    object() { s3 "$@"; }
    store_keys() { s3_keys "$@"; }
    use_shared_state() { use_s3_state "$@"; }
    with_wrong_secret() { AWS_SECRET_ACCESS_KEY=wrong "$@"; }
    ;;
  azure)
    STORE_URL=az://quorate
    # A killed Azurite forgets its last seconds. So Quorate always goes through the relay, and an outage kills that.
    start_store() {
      start_azurite
      mkdir -p "$WORK/s3"
      faults
      RELAY_PORT=$("$TESTS/tools/free-ports" 1)
      AZURE_STORAGE_CONNECTION_STRING=${AZURE_STORAGE_CONNECTION_STRING/:$BLOB_PORT/:$RELAY_PORT}
      on_exit kill_store
      launch_store
    }
    kill_store() { kill_quietly "$RELAY_PID"; }
    launch_store() {
      "$TESTS/tools/faulty-s3" "$RELAY_PORT" "$BLOB_PORT" "$WORK/s3" &
      RELAY_PID=$!
      wait_for 10 "the relay listens" accepts_connections "$RELAY_PORT"
    }
    relay_store() { faults; }
    object() { blob "$@"; }
    store_keys() { blob_keys "$@"; }
    use_shared_state() { use_azure_state "$@"; }
    with_wrong_secret() { AZURE_STORAGE_CONNECTION_STRING=${AZURE_STORAGE_CONNECTION_STRING/$BLOB_KEY/d3Jvbmc=} "$@"; }
    ;;
esac
