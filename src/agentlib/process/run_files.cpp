#include "agentlib/process/run_files.hpp"

#include <fcntl.h>
#include <signal.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/files/record_fields.hpp"

namespace cluster::agentlib {

const int terminate_signal = SIGTERM;
const int destroy_signal = SIGUSR1;
const int shutdown_signal = SIGURG;

namespace {

void put_exit_rule(std::string& out, const ExitRule& rule) {
  if (rule == ExitRule()) return;
  put_field(out, "ordered.run_min_ms", std::to_string(rule.run_min.count()));
  put_field(out, "ordered.time_max_ms", std::to_string(rule.time_max.count()));
  for (const std::uint32_t code : rule.final_codes)
    put_field(out, "ordered.final_code", std::to_string(code));
}

// Returns false if the field is malformed.
bool take_exit_rule_field(ExitRule& rule, std::string_view name, std::string_view value) {
  if (name == "ordered.final_code") return parse_number(value, rule.final_codes.emplace_back());
  if (name != "ordered.run_min_ms" && name != "ordered.time_max_ms") return true;
  std::int64_t count = 0;
  if (!parse_number(value, count)) return false;
  (name == "ordered.run_min_ms" ? rule.run_min : rule.time_max) = std::chrono::milliseconds(count);
  return true;
}

// Supervisors of earlier versions find no arguments in an order that they would not carry out
// completely, and refuse it.
constexpr std::string_view argument_in_container = "container_argument";
constexpr std::string_view argument_with_others = "argument_with_others";
constexpr std::string_view argument_with_input = "argument_with_input";
constexpr std::string_view input_words[] = {"none", "pipe", "terminal", "open_pipe",
                                            "open_terminal"};

std::string_view argument_name(const LaunchOrder& order) {
  if (order.input != OrderedInput::none) return argument_with_input;
  if (!order.containers.empty() || !order.secrets.empty()) return argument_with_others;
  return order.container ? argument_in_container : "argument";
}

void put_others(std::string& out, const LaunchOrder& order) {
  for (const SecretPlace& secret : order.secrets) {
    put_field(out, "secret", secret.name);
    put_field(out, "secret.variable", secret.variable);
    put_field(out, "secret.file", secret.file);
    if (!secret.mode.empty()) put_field(out, "secret.mode", secret.mode);
  }
  for (const OrderedContainer& one : order.containers) {
    put_field(out, "ordered", one.name);
    if (one.is_init) put_field(out, "ordered.init", "1");
    if (one.is_essential) put_field(out, "ordered.essential", "1");
    if (one.ignores_exit) put_field(out, "ordered.ignore_exit", "1");
    put_exit_rule(out, one.exit_rule);
  }
  if (order.stop_signal != 0) put_field(out, "stop_signal", std::to_string(order.stop_signal));
  if (order.stop_grace_ms != 0) {
    put_field(out, "stop_grace_ms", std::to_string(order.stop_grace_ms));
  }
  if (order.output != OutputLimit{}) {
    put_field(out, "output.file_bytes_max", std::to_string(order.output.file_bytes_max));
    put_field(out, "output.files_max", std::to_string(order.output.files_max));
    if (order.output.awaits_reader) put_field(out, "output.awaits_reader", "1");
  }
  if (order.input != OrderedInput::none) {
    put_field(out, "input", input_words[static_cast<int>(order.input)]);
  }
  if (order.is_builtin) put_field(out, "builtin", "1");
  if (order.priority != ProcessPriority{}) {
    put_field(out, "priority.oom_score", std::to_string(order.priority.oom_score));
    put_field(out, "priority.io", std::to_string(order.priority.io));
    if (order.priority.is_idle) put_field(out, "priority.idle", "1");
  }
  for (const MountPlan& mount : order.shared_memory) {
    put_field(out, "shared_memory", mount.target);
    put_field(out, "shared_memory.options", mount.options);
  }
}

// Returns false if the field is malformed. The fields of an item follow its name.
bool take_other(LaunchOrder& order, std::string_view name, std::string_view value) {
  if (name == "secret") order.secrets.push_back({.name = std::string(value)});
  if (name == "ordered") order.containers.push_back({.name = std::string(value)});
  if (name == "shared_memory") {
    order.shared_memory.push_back({.target = std::string(value), .type = "tmpfs"});
  }
  if (name == "stop_signal") return parse_number(value, order.stop_signal);
  if (name == "stop_grace_ms") return parse_number(value, order.stop_grace_ms);
  if (name == "output.file_bytes_max") return parse_number(value, order.output.file_bytes_max);
  if (name == "output.files_max") return parse_number(value, order.output.files_max);
  if (name == "output.awaits_reader") order.output.awaits_reader = true;
  if (name == "input") {
    const auto* const word = std::ranges::find(input_words, value);
    if (word == std::end(input_words)) return false;
    order.input = static_cast<OrderedInput>(word - input_words);
  }
  if (name == "builtin") order.is_builtin = true;
  if (name == "priority.oom_score") return parse_number(value, order.priority.oom_score);
  if (name == "priority.io") return parse_number(value, order.priority.io);
  if (name == "priority.idle") order.priority.is_idle = true;
  if ((name.starts_with("secret.") && order.secrets.empty()) ||
      (name.starts_with("ordered.") && order.containers.empty()) ||
      (name.starts_with("shared_memory.") && order.shared_memory.empty())) {
    return false;
  }
  if (name == "secret.variable") order.secrets.back().variable = value;
  if (name == "secret.mode") order.secrets.back().mode = value;
  if (name == "secret.file") order.secrets.back().file = value;
  if (name == "ordered.init") order.containers.back().is_init = true;
  if (name == "ordered.essential") order.containers.back().is_essential = true;
  if (name == "ordered.ignore_exit") order.containers.back().ignores_exit = true;
  if (name == "shared_memory.options") order.shared_memory.back().options = value;
  return !name.starts_with("ordered.") ||
         take_exit_rule_field(order.containers.back().exit_rule, name, value);
}

}  // namespace

std::uint32_t count_oom_kills(const std::string& oom_file) {
  if (oom_file.empty()) return 0;
  constexpr std::string_view name = "oom_kill ";
  const std::string counts = read_file(oom_file).value_or("");
  const std::size_t at = counts.find(name);
  if (at == std::string::npos) return 0;
  return static_cast<std::uint32_t>(std::strtoul(counts.c_str() + at + name.size(), nullptr, 10));
}

// An init process also adopts orphans, but the command is its oldest child.
pid_t command_process(const LaunchOrder& order, pid_t first) {
  if (!order.container || !has_init(*order.container)) return first;
  std::pair<std::uint64_t, pid_t> oldest{UINT64_MAX, first};
  for (const pid_t pid : all_processes()) {
    const auto stat = stat_of(pid);
    if (stat && stat->parent == first) oldest = std::min(oldest, {stat->start_time, pid});
  }
  return oldest.second;
}

std::string encode(const LaunchOrder& order) {
  std::string out;
  put_field(out, "sandbox", order.sandbox);
  for (const std::string& argument : order.arguments) {
    put_field(out, argument_name(order), argument);
  }
  if (order.container) put_field(out, "container", "1");
  for (const std::string& variable : order.environment) put_field(out, "variable", variable);
  for (const std::string& cgroup : order.cgroups) put_field(out, "cgroup", cgroup);
  put_field(out, "oom_file", order.oom_file);
  for (const std::string& cgroup : order.supervisor_cgroups) {
    put_field(out, "supervisor_cgroup", cgroup);
  }
  for (const std::string& cgroup : order.agent_cgroups) put_field(out, "agent_cgroup", cgroup);
  if (!order.life.empty()) put_field(out, "life", order.life);
  if (!order.lease.empty()) put_field(out, "lease", order.lease);
  put_others(out, order);
  if (order.container) put_plan(out, *order.container);
  return out;
}

std::optional<LaunchOrder> decode_order(std::string_view text) {
  LaunchOrder order;
  FieldReader reader(text);
  std::string_view name, value;
  while (reader.next(name, value)) {
    if (name == "sandbox") order.sandbox = value;
    if (name == "argument" || name == argument_in_container || name == argument_with_others ||
        name == argument_with_input) {
      order.arguments.emplace_back(value);
    }
    if ((name == "container" || name == argument_in_container) && !order.container) {
      order.container.emplace();
    }
    if (name == "variable") order.environment.emplace_back(value);
    if (name == "cgroup") order.cgroups.emplace_back(value);
    if (name == "supervisor_cgroup") order.supervisor_cgroups.emplace_back(value);
    if (name == "agent_cgroup") order.agent_cgroups.emplace_back(value);
    if (name == "oom_file") order.oom_file = value;
    if (name == "life") order.life = value;
    if (name == "lease") order.lease = value;
    if (!take_other(order, name, value)) return std::nullopt;
    if (order.container && !take_plan_field(*order.container, name, value)) return std::nullopt;
  }
  if (!reader.is_whole() || order.sandbox.empty() || order.arguments.empty()) return std::nullopt;
  return order;
}

std::string encode(const ProcessMark& mark) {
  std::string out;
  put_field(out, "pid", std::to_string(mark.pid));
  put_field(out, "start_time", std::to_string(mark.start_time));
  put_field(out, "boot", mark.boot);
  if (!mark.pid_space.empty()) put_field(out, "pid_space", mark.pid_space);
  return out;
}

std::optional<ProcessMark> decode_mark(std::string_view text) {
  ProcessMark mark;
  FieldReader reader(text);
  std::string_view name, value;
  while (reader.next(name, value)) {
    if (name == "pid" && !parse_number(value, mark.pid)) return std::nullopt;
    if (name == "start_time" && !parse_number(value, mark.start_time)) return std::nullopt;
    if (name == "boot") mark.boot = value;
    if (name == "pid_space") mark.pid_space = value;
  }
  if (!reader.is_whole() || mark.pid <= 0) return std::nullopt;
  return mark;
}

std::string encode(const ExitRecord& record) {
  std::string out;
  put_field(out, "kind", std::to_string(static_cast<int>(record.kind)));
  put_field(out, "number", std::to_string(record.number));
  put_field(out, "out_of_memory", record.memory == OutOfMemory::own_limit ? "1" : "0");
  if (record.memory == OutOfMemory::machine) put_field(out, "machine_out_of_memory", "1");
  if (!record.agent_problem.empty()) put_field(out, "agent_problem", record.agent_problem);
  if (!record.reason.empty()) put_field(out, "reason", record.reason);
  if (record.was_stopped) put_field(out, "stopped", "1");
  if (record.memory_peak_bytes != 0)
    put_field(out, "memory_peak", std::to_string(record.memory_peak_bytes));
  if (record.cpu_microseconds != 0)
    put_field(out, "cpu_us", std::to_string(record.cpu_microseconds));
  if (record.oom_kills != 0) put_field(out, "oom_kills", std::to_string(record.oom_kills));
  put_field(out, "message", record.message);
  return out;
}

std::string encode(const SecretTexts& secrets) {
  std::string out;
  for (const auto& [name, value] : secrets) put_field(out, name, to_hex(value));
  return out;
}

SecretTexts decode_secrets(std::string_view text) {
  SecretTexts secrets;
  FieldReader reader(text);
  for (std::string_view name, value; reader.next(name, value);) {
    if (!from_hex(value, secrets[std::string(name)])) return {};
  }
  return secrets;
}

std::optional<ExitRecord> decode_exit(std::string_view text) {
  ExitRecord record;
  int kind = -1;
  FieldReader reader(text);
  std::string_view name, value;
  while (reader.next(name, value)) {
    if (name == "kind" && !parse_number(value, kind)) return std::nullopt;
    if (name == "number" && !parse_number(value, record.number)) return std::nullopt;
    if (name == "out_of_memory" && value == "1") record.memory = OutOfMemory::own_limit;
    if (name == "machine_out_of_memory") record.memory = OutOfMemory::machine;
    if (name == "agent_problem") record.agent_problem = value;
    if (name == "memory_peak" && !parse_number(value, record.memory_peak_bytes))
      return std::nullopt;
    if (name == "cpu_us" && !parse_number(value, record.cpu_microseconds)) return std::nullopt;
    if (name == "oom_kills" && !parse_number(value, record.oom_kills)) return std::nullopt;
    if (name == "stopped") record.was_stopped = true;
    if (name == "reason") record.reason = value;
    if (name == "message") record.message = value;
  }
  if (!reader.is_whole() || kind < 0 || kind > 2) return std::nullopt;
  record.kind = static_cast<ExitRecord::Kind>(kind);
  return record;
}

bool is_locked(int file) {
  struct flock lock {};
  lock.l_type = F_RDLCK;
  lock.l_whence = SEEK_SET;
  return ::fcntl(file, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

}  // namespace cluster::agentlib
