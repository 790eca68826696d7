# The machine on which TestManual types a page's commands. It runs in namespaces of its own.
trap 'echo "failed: $BASH_COMMAND" >&2' ERR
for dir in /var/lib /var/log /etc/nginx /etc/haproxy /dev/shm; do mount -t tmpfs tmpfs $dir; done
mkdir /var/lib/nginx /var/log/nginx
ip link set lo up
ip address add 10.0.0.1/32 dev lo
ip address add 10.0.0.2/32 dev lo

# eventually COMMAND...: the test's time limit ends the wait.
eventually() { until "$@" >/dev/null 2>&1; do sleep 0.05; done; }

# start FLAG...: runs a node in the background, in place of the one before, and returns when it is ready.
start() {
  stop
  turnout serve "$@" >&2 &
  node=$!
  eventually ready_or_gone $node 8081
  kill -0 $node
}
stop() { [ -z "${node:-}" ] || { kill "$node" && wait "$node" && node=; }; }
ready_or_gone() { curl -fs "127.0.0.1:$2/readyz" || ! kill -0 "$1"; }

# start_other FLAG...: the same for the node of another machine.
start_other() {
  turnout serve --listen 127.0.0.1:9080 --admin 127.0.0.1:9081 "$@" >&2 &
  other=$!
  eventually ready_or_gone $other 9081
  kill -0 $other
}

sudo() {
  [ "$1" != -u ] || shift 2
  "$@"
}
unit_flags=
systemctl() {
  case $1 in
  start) start --data-dir /var/lib/turnout $unit_flags ;;
  stop) stop ;;
  *) return 1 ;;
  esac
}

# visit PATH: follows a link with a browser, and prints where it leads.
visit() {
  curl -s -o /dev/null -w '%{http_code} %{redirect_url}\n' -H "Host: ${host:-go.example.com}" -H 'Accept-Language: en' \
    -A 'Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0' "127.0.0.1:8080/$1"
}

# has TEXT COMMAND...: whether the command prints the text.
has() { [[ $("${@:2}") == *"$1"* ]]; }

api() { curl -fsS -X "$1" -H "Authorization: Bearer $TURNOUT_TOKEN" "127.0.0.1:8081/v1/$2" "${@:3}"; }

