#include "memory_cause.hpp"

#include <signal.h>
#include <sys/stat.h>

#include <cstdint>
#include <cstdlib>
#include <ctime>

#include "base/files/whole_file.hpp"

using namespace cluster::agentlib;

namespace {

// A parent needs a moment to give up, and a large victim can take long to release its memory.
constexpr std::time_t oom_reaction_seconds = 5;
constexpr std::time_t oom_death_seconds = 120;

std::uint64_t number_after(const std::string& text, const std::string& name) {
  const std::size_t at = text.find(name);
  return at == std::string::npos ? 0 : std::strtoull(text.c_str() + at + name.size(), nullptr, 10);
}

// The kernel records no time of a kill, so that of the agent's report stands in for it.
bool has_survived(const ExitRecord& end, const std::string& run, std::uint32_t kills) {
  // A success is in doubt however long ago the kill was, so the agent needs its cause.
  if (end.kind == ExitRecord::Kind::exited && end.number == 0) return false;
  const std::string path = run + "/" + reported_oom_kills_file;
  struct stat report {};
  if (number_after(read_file(path).value_or(""), "") < kills || ::stat(path.c_str(), &report) != 0)
    return false;
  const int killed = end.kind == ExitRecord::Kind::signaled ? SIGKILL : 128 + SIGKILL;
  const bool may_be_victim = end.number == killed && !end.was_stopped;
  return std::time(nullptr) - report.st_mtime >
         (may_be_victim ? oom_death_seconds : oom_reaction_seconds);
}

// The kernel counts kills in the task's group whatever memory ran out. The group reached its own
// limit if the counter "oom" (v2) or the maximum usage (v1) shows it.
OutOfMemory exhausted_memory(const std::string& oom_file) {
  const std::string counts = "\n" + read_file(oom_file).value_or("");
  const std::string group = oom_file.substr(0, oom_file.rfind('/'));
  const auto most = read_file(group + "/memory.max_usage_in_bytes");
  if (!most) {
    return number_after(counts, "\noom ") > 0 ? OutOfMemory::own_limit : OutOfMemory::machine;
  }
  const auto limit = number_after(read_file(group + "/memory.limit_in_bytes").value_or(""), "");
  // The last free part may have been too small for the request, so usage can stay slightly below
  // the limit.
  return number_after(*most, "") >= limit - limit / 16 ? OutOfMemory::own_limit
                                                       : OutOfMemory::machine;
}

}  // namespace

OutOfMemory memory_cause_of(const ExitRecord& end, const std::string& run,
                            const std::string& oom_file) {
  if (end.kind == ExitRecord::Kind::launch_failed) return OutOfMemory::no;
  const std::uint32_t kills = count_oom_kills(oom_file);
  return kills == 0 || has_survived(end, run, kills) ? OutOfMemory::no : exhausted_memory(oom_file);
}
