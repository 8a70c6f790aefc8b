#include "adapters/import/aurora/thermos.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "cluster/text.hpp"

namespace cluster::importing::aurora {
namespace {

constexpr const char* thermos_functions = R"bash(
exec 9<> <(:)  # This pipe carries events: "NUMBER CODE" when a process is over, or "stop".
supervise() {
  trap 'trap "" TERM; kill -TERM 0; wait; exit' TERM
  local failures=0 code
  while :; do
    bash -c "${line[$1]//'{{mesos.hostname}}'/$HOSTNAME}" 9>&- & wait $!; code=$?
    ((code)) && echo "process ${name[$1]} exited with code $code" >&2
    ((code ? ++failures == failures_max[$1] : !daemon[$1])) && break
    sleep "${pause[$1]}" & wait $!
  done
  echo "$1 $code" >&9
}
run() {  # Runs the ordinary processes (0) or the finalizers (1).
  local i other code open failed=0 blocked=0
  while :; do
    open=0
    for i in "${!name[@]}"; do
      [[ $((final[i])) != "$1" || ${ended[i]} ]] && continue
      ((ephemeral[i])) || open=1
      ((pid[i] || (running_max && ${#pid[@]} >= running_max))) && continue
      for other in ${after[i]}; do [[ ${ended[other]} == 0 ]] || continue 2; done
      set -m; supervise "$i" & pid[i]=$!; set +m
    done
    ((open)) || return "$blocked"
    until read -r -u 9 i code; do :; done
    if [[ $i == stop ]]; then (($1)) && continue; return 143; fi
    [[ ${ended[i]} ]] && continue
    unset "pid[i]"; ended[i]=$code
    ((code && !ephemeral[i] && final[i] == $1)) || continue
    ((!$1 && ++failed == task_failures_max)) && return "$code"
    for other in "${!name[@]}"; do  # Processes after a failed one never run.
      [[ " ${after[other]} " == *" $i "* ]] && { blocked=$code; echo "$other $code" >&9; }
    done
  done
}
post() {
  { printf 'POST %s HTTP/1.0\r\nContent-Length: 0\r\n\r\n' "$2" >&8; sleep "$3"; } 8<>"/dev/tcp/127.0.0.1/$1"
}
trap '{ shutdown 2>/dev/null; echo stop >&9; } &' TERM
run 0; result=$?
trap : TERM
trap 'exit $result' USR1
{ sleep "$finalization_wait"; kill -USR1 $$; } &
kill -TERM "${pid[@]}" 2>/dev/null
for i in "${pid[@]}"; do wait "$i"; done
pid=()
run 1
exit $result
)bash";

std::string variables_of(const ThermosProcess& process, std::size_t index) {
  std::string text =
      fmt::format("name[{0}]={1} failures_max[{0}]={2} pause[{0}]={3}", index,
                  shell_word(process.name), process.failures_max, process.pause_seconds);
  if (process.is_daemon) text += fmt::format(" daemon[{}]=1", index);
  if (process.is_ephemeral) text += fmt::format(" ephemeral[{}]=1", index);
  if (process.is_final) text += fmt::format(" final[{}]=1", index);
  if (!process.after.empty())
    text += fmt::format(" after[{}]='{}'", index, fmt::join(process.after, " "));
  return text + fmt::format("\nline[{}]={}\n", index, shell_word(process.line));
}

bool needs_supervision(const ThermosTask& task) {
  if (task.processes.size() != 1 || task.failures_max != 1 || !task.shutdown.empty()) return true;
  const ThermosProcess& only = task.processes.front();
  return only.is_daemon || only.failures_max != 1 ||
         only.line.find(hostname_reference) != std::string::npos;
}

}  // namespace

std::string problem_of_order(const ThermosTask& task) {
  for (const ThermosProcess& process : task.processes) {
    for (const std::size_t index : process.after) {
      const ThermosProcess& before = task.processes[index];
      const std::string order = "put " + process.name + " after " + before.name;
      if (before.is_daemon) return order + ", which is a daemon and never finishes";
      if (before.is_final != process.is_final) return order + ", but only one of them is final";
      if (before.is_ephemeral && !process.is_ephemeral) return order + ", which is ephemeral";
    }
  }
  std::set<std::size_t> done;
  while (done.size() < task.processes.size()) {
    const std::size_t before = done.size();
    for (std::size_t i = 0; i < task.processes.size(); ++i) {
      if (std::ranges::all_of(task.processes[i].after,
                              [&](std::size_t one) { return done.contains(one); }))
        done.insert(i);
    }
    if (done.size() == before) return "have a cycle";
  }
  return {};
}

void set_command(const ThermosTask& task, StageSpec& stage) {
  stage.kill_grace = std::chrono::seconds(task.finalization_seconds);
  if (!needs_supervision(task)) {
    stage.command.argv = {"bash", "-c", task.processes.front().line};
    return;
  }
  std::string script;
  for (std::size_t i = 0; i < task.processes.size(); ++i)
    script += variables_of(task.processes[i], i);
  script += fmt::format("task_failures_max={} running_max={} finalization_wait={}\nshutdown() {{ ",
                        task.failures_max, task.running_max, task.finalization_seconds);
  for (const ShutdownRequest& request : task.shutdown) {
    script += fmt::format("post {} {} {}; ", shell_word(request.port), shell_word(request.path),
                          request.wait_seconds);
    stage.kill_grace += std::chrono::seconds(request.wait_seconds);
  }
  stage.command.argv = {"bash", "-c", script + ":; }\n" + thermos_functions};
  stage.settings.stop_signal = "SIGTERM";  // Only the script gets a signal that is named.
}

}  // namespace cluster::importing::aurora
