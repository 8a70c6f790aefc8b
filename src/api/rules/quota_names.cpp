#include "api/rules/quota_names.hpp"

#include <algorithm>
#include <cctype>
#include <set>
#include <string_view>
#include <utility>

#include "cluster/text.hpp"
#include "cluster/usage.hpp"

namespace cluster::operators {
namespace {

// Other systems have names such as "memory", "requests.cpu" and "nvidia.com/gpu".
std::string meant_resource(std::string name, const std::set<std::string>& known) {
  constexpr std::pair<std::string_view, const char*> marks[] = {
      {"cpu", "cpus"}, {"core", "cpus"}, {"mem", "mem"}, {"gpu", "gpus"}, {"storage", "disk"}};
  for (char& one : name) one = static_cast<char>(std::tolower(static_cast<unsigned char>(one)));
  if (known.contains(name)) return name;
  for (const auto& [part, meant] : marks) {
    if (name.find(part) != std::string::npos) return meant;
  }
  return nearest(name, {known.begin(), known.end()});
}

}  // namespace

std::string problem_of_quota_names(const std::map<std::string, Scalar>& amounts,
                                   const std::map<std::string, Scalar>& present,
                                   const std::function<std::map<std::string, Scalar>()>& offered) {
  std::set<std::string> known{"cpus", "mem", "disk", "gpus", "ports"};
  const auto is_known = [&](const auto& part) {
    return known.contains(part.first) || present.contains(part.first) ||
           part.first == revocable_cpus || part.first == revocable_mem;
  };
  if (std::ranges::all_of(amounts, is_known)) return "";
  for (const auto& [name, amount] : offered()) known.insert(name);
  const auto unknown = std::ranges::find_if_not(amounts, is_known);
  if (unknown == amounts.end()) return "";
  std::string text =
      "no agent offers an amount of \"" + unknown->first + "\", so its quota would do nothing; ";
  if (const std::string meant = meant_resource(unknown->first, known); !meant.empty())
    text += "did you mean " + meant + "? ";
  text += text.ends_with("? ") ? "A quota counts" : "a quota counts";
  for (const std::string& name : known) text += " " + name + ",";
  return text +
         " and `cluster limits` bounds objects such as jobs. For a resource of future agents, use "
         "`cluster quota set --force`";
}

}  // namespace cluster::operators
