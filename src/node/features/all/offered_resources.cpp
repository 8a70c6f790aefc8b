// Parses what an agent offers, with the parts that are reserved for roles.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/task/spec_rules.hpp"
#include "base/text/json_text.hpp"
#include "cluster/node_setup.hpp"
#include "cluster/text.hpp"

namespace cluster {
namespace {

using ResourceJson = nlohmann::ordered_json;

constexpr const char* unreserved_role = "*";

Error refuse_offered(std::string why) { return {Errc::invalid_argument, std::move(why)}; }

// Adds a part; returns what is wrong with it.
std::string add_offered(OfferedResources& all, const std::string& role, const Resources& part) {
  if (std::string problem = rules::problem_of_role(role); !problem.empty()) return problem;
  if (part.empty()) return {};
  Resources& sum = role == unreserved_role ? all.unreserved : all.reserved[role];
  if (!sum.compatible(part)) return part.to_string() + " has another type than before";
  sum += part;
  return {};
}

// Errors tell the column, so each role gets the whole text, with blanks for what others have.
Result<OfferedResources> parse_offered_text(const std::string& text) {
  std::map<std::string, std::string> texts = {{unreserved_role, std::string(text.size(), ' ')}};
  OfferedResources all;
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t end = std::min(text.find(';', at), text.size());
    std::string entry = text.substr(at, end - at);
    std::string role = unreserved_role;
    const std::size_t open = entry.find('(');
    if (open < entry.find(':')) {
      const std::size_t close = entry.find(')', open);
      if (close == entry.npos) {
        return refuse_offered("column " + std::to_string(at + open + 1) + ": '(' without ')'");
      }
      role = entry.substr(open + 1, close - open - 1);
      std::fill_n(entry.begin() + static_cast<std::ptrdiff_t>(open), close + 1 - open, ' ');
    }
    const auto name = without_spaces(std::string_view(entry).substr(0, entry.find(':')));
    if (!name.empty()) all.names.emplace(name);
    std::string& its = texts.try_emplace(role, text.size(), ' ').first->second;
    its.replace(at, entry.size(), entry);
    if (end < text.size()) its[end] = ';';
    at = end + 1;
  }
  for (const auto& [role, its] : texts) {
    auto part = Resources::parse(its);
    if (!part) return std::move(part).error();
    if (std::string problem = add_offered(all, role, *part); !problem.empty()) {
      return refuse_offered(std::move(problem));
    }
  }
  return all;
}

// Throws if a member is missing or of another type.
ResourceValue offered_value(const ResourceJson& one) {
  const auto type = one.at("type").get<std::string>();
  if (type == "SCALAR") return Scalar::from_double(one.at("scalar").at("value").get<double>());
  if (type == "SET") return one.at("set").at("item").get<Items>();
  Ranges ranges;
  for (const ResourceJson& range : one.at("ranges").at("range")) {
    ranges.push_back({.first = range.at("begin").get<std::uint64_t>(),
                      .end = range.at("end").get<std::uint64_t>() + 1});
  }
  return ranges;
}

bool is_amount(const ResourceValue& value) {
  if (const auto* scalar = std::get_if<Scalar>(&value)) return *scalar >= Scalar();
  const auto* ranges = std::get_if<Ranges>(&value);
  return ranges == nullptr ||
         std::ranges::all_of(*ranges, [](const Interval& one) { return one.first < one.end; });
}

// A role is named in one of two ways.
std::string offered_role(const ResourceJson& one) {
  const auto reservations = one.find("reservations");
  if (reservations == one.end() || reservations->empty()) return one.value("role", unreserved_role);
  return reservations->size() == 1 ? reservations->at(0).at("role").get<std::string>() : "";
}

Result<OfferedResources> parse_offered_json(const std::string& text) {
  const ResourceJson list = json_from<ResourceJson>(text);
  if (!list.is_array()) return refuse_offered("it begins like a JSON array, and is none");
  OfferedResources all;
  for (const ResourceJson& one : list) {
    const std::string what = "entry " + std::to_string(&one - &list.front() + 1) + ": ";
    try {
      const ResourceValue value = offered_value(one);
      if (!is_amount(value)) return refuse_offered(what + "an amount or a range is below 0");
      Resources part;
      const auto name = one.at("name").get<std::string>();
      all.names.insert(name);
      part.set(name, value);
      std::string problem = add_offered(all, offered_role(one), part);
      if (!problem.empty()) return refuse_offered(what + problem);
    } catch (const ResourceJson::exception&) {
      return refuse_offered(
          what +
          R"(write {"name": "cpus", "type": "SCALAR", "scalar": {"value": 4}, "role": "eng"})");
    }
  }
  return all;
}

}  // namespace

Result<OfferedResources> OfferedResources::parse(const std::string& text) {
  const std::size_t begin = text.find_first_not_of(" \t\n");
  const bool is_json = begin != text.npos && text[begin] == '[';
  return is_json ? parse_offered_json(text) : parse_offered_text(text);
}

}  // namespace cluster
