#include "base/text/signal_name.hpp"

#include <algorithm>
#include <csignal>
#include <string>
#include <utility>

#include "base/text/lower_case.hpp"
#include "base/text/parse.hpp"

namespace cluster {

namespace {

constexpr std::pair<std::string_view, int> signals[] = {
    {"HUP", SIGHUP},       {"INT", SIGINT},     {"QUIT", SIGQUIT}, {"ILL", SIGILL},
    {"TRAP", SIGTRAP},     {"ABRT", SIGABRT},   {"IOT", SIGABRT},  {"BUS", SIGBUS},
    {"FPE", SIGFPE},       {"KILL", SIGKILL},   {"USR1", SIGUSR1}, {"SEGV", SIGSEGV},
    {"USR2", SIGUSR2},     {"PIPE", SIGPIPE},   {"ALRM", SIGALRM}, {"TERM", SIGTERM},
    {"STKFLT", SIGSTKFLT}, {"CHLD", SIGCHLD},   {"CLD", SIGCHLD},  {"CONT", SIGCONT},
    {"STOP", SIGSTOP},     {"TSTP", SIGTSTP},   {"TTIN", SIGTTIN}, {"TTOU", SIGTTOU},
    {"URG", SIGURG},       {"XCPU", SIGXCPU},   {"XFSZ", SIGXFSZ}, {"VTALRM", SIGVTALRM},
    {"PROF", SIGPROF},     {"WINCH", SIGWINCH}, {"IO", SIGIO},     {"POLL", SIGIO},
    {"PWR", SIGPWR},       {"SYS", SIGSYS}};
// The C library keeps the first two real-time signals for itself, and so do others that use these
// names.
constexpr int real_time_min = 34;
constexpr int real_time_max = 64;

std::optional<int> number_in(std::string_view text, int min, int max) {
  const auto number = to_number<int>(text);
  return number && *number >= min && *number <= max ? number : std::nullopt;
}

// Understands "RTMIN", "RTMIN+3" and "RTMAX-2".
std::optional<int> real_time_signal(std::string_view name) {
  const bool is_from_first = name.starts_with("RTMIN");
  if (!is_from_first && !name.starts_with("RTMAX")) return std::nullopt;
  const int first = is_from_first ? real_time_min : real_time_max;
  name.remove_prefix(5);
  if (name.empty()) return first;
  if (name.front() != (is_from_first ? '+' : '-')) return std::nullopt;
  const auto distance = number_in(name.substr(1), 0, real_time_max - real_time_min);
  if (!distance) return std::nullopt;
  return is_from_first ? first + *distance : first - *distance;
}

}  // namespace

std::optional<int> signal_number(std::string_view name) {
  if (const auto number = number_in(name, 1, real_time_max)) return number;
  const std::string capital = upper_case(name);
  std::string_view rest = capital;
  if (rest.starts_with("SIG")) rest.remove_prefix(3);
  const auto* const found = std::ranges::find(
      signals, rest, [](const std::pair<std::string_view, int>& signal) { return signal.first; });
  if (found != std::end(signals)) return found->second;
  return real_time_signal(rest);
}

}  // namespace cluster
