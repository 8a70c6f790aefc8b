#include "agentlib/retention/log_gaps.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "agentlib/retention/log_shares.hpp"
#include "base/files/record_fields.hpp"

namespace cluster::agentlib {

LogGaps LogGaps::decode(std::string_view text) {
  LogGaps gaps;
  JobOwner owner;
  std::int64_t until = 0;
  std::uint64_t tasks = 0;
  FieldReader fields(text);
  for (std::string_view name, value; fields.next(name, value);) {
    if (name == "job") owner.job = value;
    if (name == "role") owner.role = value;
    if (name == "until") parse_number(value, until);
    if (name == "tasks" && parse_number(value, tasks))
      gaps.add(owner, {tasks, WallTime(std::chrono::milliseconds(until))});
  }
  return gaps;
}

std::string LogGaps::encode() const {
  std::string text;
  for (const auto& [owner, gap] : gaps_) {
    put_field(text, "job", owner.job);
    put_field(text, "role", owner.role);
    put_field(text, "until", std::to_string(gap.until.time_since_epoch().count()));
    put_field(text, "tasks", std::to_string(gap.tasks));
  }
  return text;
}

void LogGaps::add(const JobOwner& owner, const LogGap& gap) {
  merge(owner, gap);
  if (gaps_.size() <= jobs_max) return;
  for (const bool keeps_family : {true, false}) {
    std::vector<std::pair<WallTime, JobOwner>> by_age;
    for (const auto& [job, one] : gaps_) by_age.emplace_back(one.until, job);
    std::ranges::sort(by_age);
    for (const auto& [until, job] : by_age) {
      if (gaps_.size() <= jobs_max * 3 / 4) return;
      const auto entry = gaps_.extract(job);
      if (keeps_family) merge({job_family(job.job), job.role}, entry.mapped());
    }
  }
}

void LogGaps::merge(const JobOwner& owner, const LogGap& gap) {
  LogGap& sum = gaps_[owner];
  sum.tasks += gap.tasks;
  sum.until = std::max(sum.until, gap.until);
}

}  // namespace cluster::agentlib
