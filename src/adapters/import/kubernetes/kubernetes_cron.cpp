#include "adapters/import/kubernetes/kubernetes_cron.hpp"

#include <fmt/ranges.h>
#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "base/text/parse.hpp"

namespace cluster::importing {
namespace {

// Returns "*" for a field that Kubernetes takes as unrestricted, and otherwise one without a star.
std::string with_explicit_ranges(const std::string& field, const char* first, const char* last) {
  std::string result;
  for (std::string part : split<std::string>(field, ",", EmptyFields::drop)) {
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
  std::vector<std::string> fields =
      split<std::string>(schedule.times, " \t\r\n", EmptyFields::drop);
  if (fields.size() > 1 && (fields[0].starts_with("TZ=") || fields[0].starts_with("CRON_TZ="))) {
    schedule.time_zone = fields[0].substr(fields[0].find('=') + 1);
    fields.erase(fields.begin());
  }
  if (fields.size() == 5 && fields[4] != "*") {
    fields[2] = with_explicit_ranges(fields[2], "1", "31");
    fields[4] = with_explicit_ranges(fields[4], "0", "6");
  }
  schedule.times = fmt::to_string(fmt::join(fields, " "));
}

}  // namespace cluster::importing
