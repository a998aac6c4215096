#!/bin/bash
# Stands in for systemctl on the machines of `machines.ts`, where no systemd runs. It runs ExecStart of
# the installed unit with its User, Group, UMask, Environment, EnvironmentFile, directories and StandardOutput.
# It applies no sandbox, and does not start a process again that has exited.
set -eu

words=() isNow=false signal=TERM
for word; do
  case $word in
    --now) isNow=true ;;
    --signal=*) signal=${word#*=} ;;
    -*) echo "systemctl: the stand-in has no option $word" >&2; exit 64 ;;
    *) words+=("$word") ;;
  esac
done
verb=${words[0]}
[ "$verb" != daemon-reload ] || exit 0
unit=${words[1]%.service}
template=/etc/systemd/system/${unit/@*/@}.service
[ -f "$template" ] || { echo "Unit $unit.service not found." >&2; exit 5; }
pidFile=/run/$unit.pid

# The values of a setting, in the unit and in its drop-ins.
settings() {
  cat "$template" "$template".d/*.conf 2> /dev/null | sed -z 's/\\\n/ /g' |
    sed -n "s/^$1=//p" | sed "s/%i/${unit#*@}/g"'; s/\$\$/$/g'
}

setting() { settings "$1" | tail -n 1; }

isActive() { [ -f "$pidFile" ] && kill -0 "$(< "$pidFile")" 2> /dev/null; }

start() {
  if isActive; then return; fi
  local user output variables file state group runtime
  user=$(setting User) output=$(setting StandardOutput) file=$(setting EnvironmentFile)
  mapfile -t variables < <(settings Environment; grep -s '^[A-Za-z_]' "${file#-}")
  state=$(setting StateDirectory) group=$(setting Group) runtime=$(setting RuntimeDirectory)
  [ -z "$runtime" ] || install -d -m 750 -o "$user" -g "${group:-$user}" "/run/$runtime"
  [ -z "$state" ] || install -d -m 700 -o "$user" "/var/lib/$state"
  output=${output#append:}
  eval "set -- $(setting ExecStart)"
  cd /
  umask "$(setting UMask)"
  setsid env -i PATH=/usr/local/bin:/usr/bin "${variables[@]}" \
    setpriv --reuid="$user" --regid="${group:-$user}" --init-groups --no-new-privs "$@" \
    < /dev/null >> "${output:-/var/log/$unit.journal}" 2>&1 &
  echo $! > "$pidFile"
}

stop() {
  if isActive; then kill -TERM "$(< "$pidFile")"; fi
  while isActive; do sleep 0.05; done
}

case $verb in
  start) start ;;
  stop) stop ;;
  restart) stop; start ;;
  enable) if $isNow; then start; fi ;;
  disable) if $isNow; then stop; fi ;;
  kill) kill -s "$signal" "$(< "$pidFile")" ;;
  is-active) isActive ;;
  *) echo "systemctl: the stand-in has no command $verb" >&2; exit 64 ;;
esac
