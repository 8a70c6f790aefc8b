#include "adapters/import/kubernetes/kubernetes_cron.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace cluster::importing {
namespace {

std::vector<std::string> cron_parts(std::string_view text, std::string_view separators) {
  std::vector<std::string> parts;
  while (!text.empty()) {
    const std::string_view part = text.substr(0, text.find_first_of(separators));
    if (!part.empty()) parts.emplace_back(part);
    text.remove_prefix(std::min(part.size() + 1, text.size()));
  }
  return parts;
}

// Returns "*" for a field that Kubernetes takes as unrestricted, and otherwise one without a star.
std::string with_explicit_ranges(const std::string& field, const char* first, const char* last) {
  std::string result;
  for (std::string part : cron_parts(field, ",")) {
    const bool is_star = part.starts_with('*') || part.starts_with('?');
    if (is_star && (part.size() == 1 || part.substr(1) == "/1")) return "*";
    if (is_star) part = first + part.substr(1);
    const std::size_t slash = part.find('/');
    if (slash != part.npos && part.find('-') == part.npos) {
      part = part.substr(0, slash) + "-" + last + part.substr(slash);
    }
    result += (result.empty() ? "" : ",") + part;
  }
  return result;
}

}  // namespace

// With "*/5" as the day and a weekday, one of the two is enough there, and cron(8) needs both.
void translate_kubernetes_cron(ScheduleSettings& schedule) {
  std::vector<std::string> fields = cron_parts(schedule.times, " \t\r\n");
  if (fields.size() > 1 && (fields[0].starts_with("TZ=") || fields[0].starts_with("CRON_TZ="))) {
    schedule.time_zone = fields[0].substr(fields[0].find('=') + 1);
    fields.erase(fields.begin());
  }
  if (fields.size() == 5 && fields[4] != "*") {
    fields[2] = with_explicit_ranges(fields[2], "1", "31");
    fields[4] = with_explicit_ranges(fields[4], "0", "6");
  }
  schedule.times.clear();
  for (const std::string& field : fields)
    schedule.times += (schedule.times.empty() ? "" : " ") + field;
}

}  // namespace cluster::importing
