#include "agentlib/network/dns/task_zone.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "base/text/parse.hpp"
#include "cluster/project_names.hpp"

namespace cluster::dns {
namespace {

constexpr std::uint32_t task_ttl = 1;
constexpr std::string_view cluster_domains[] = {".svc.cluster.local", ".cluster.local", ".svc",
                                                ".cluster"};
// Whoever creates a project with such a name must not get other projects' connections to the
// registries, clouds and machines that have their names there.
constexpr std::string_view external_endings[] = {"arpa",      "cluster", "co",       "com", "edu",
                                                 "gov",       "int",     "internal", "io",  "local",
                                                 "localhost", "mil",     "net",      "org", "svc"};

std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view part = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(part.size() + 1, text.size()));
  return part;
}

// Returns the rest of the line that begins with the key.
std::optional<std::string_view> find_line(std::string_view table, std::string_view key) {
  while (!table.empty()) {
    const std::size_t begin = table.substr(0, table.size() / 2).rfind('\n') + 1;
    std::string_view after = table.substr(begin);
    std::string_view line = take_until(after, '\n');
    const std::string_view found = take_until(line, ' ');
    if (found == key) return line;
    table = found < key ? after : table.substr(0, begin);
  }
  return {};
}

// Returns the addresses and SRV records of a qualified name, as the task sees them.
std::optional<std::string> find_records(const std::string& key, const TaskScope& scope,
                                        std::string_view table) {
  std::optional<std::string> line(find_line(table, key));
  if (!scope.has_direct_names || scope.own_address.empty() || !is_in_project(scope.project, key))
    return line;
  bool is_own = std::ranges::count(scope.direct_names, unqualified_name(key)) > 0;
  std::string words = scope.own_address + " ";
  for (auto rest = find_line(table, instances_key_prefix + key).value_or(""); !rest.empty();) {
    const std::string_view address = take_until(rest, ' ');
    if (address == scope.own_address) {
      is_own = true;
    } else {
      words.append(address).append(" ");
    }
  }
  if (!is_own) return line;
  // The SRV records follow the addresses.
  if (line && line->find(':') != line->npos)
    words += line->substr(line->rfind(' ', line->find(':')) + 1);
  return words;
}

std::optional<std::string> find_in_segments(std::string_view name, const TaskScope& scope,
                                            std::string_view table) {
  for (const std::string& segment : scope.segments) {
    if (!segment.starts_with('_')) continue;
    std::string key = qualified_name(scope.project, name);
    if (auto found = find_records(key + "." + segment, scope, table)) return found;
    if (!key.ends_with("." + segment.substr(1))) continue;
    key.resize(key.size() - segment.size());
    if (auto found = find_records(key + "." + segment, scope, table)) return found;
  }
  return {};
}

// True if "NAME.PROJECT" means the service for a task of the project `client`, even if an external
// domain has that name too.
bool is_before_external(std::string_view project, std::string_view name, std::string_view client,
                        std::string_view table) {
  if (std::ranges::count(external_endings, project) > 0) return false;
  auto clients = find_line(table, name_clients_key_prefix + qualified_name(project, name));
  if (!clients) clients = find_line(table, project_clients_key_prefix + std::string(project));
  while (clients && !clients->empty()) {
    const std::string_view allowed = take_until(*clients, ' ');
    if (allowed == client || allowed == "*") return true;
  }
  return false;
}

std::optional<std::string> find_name(std::string_view name, std::string_view domain,
                                     const TaskScope& scope, std::string_view table) {
  if (name.empty() || name.find(project_separator) != name.npos) return {};
  const std::string_view own = scope.project.empty() ? default_project : scope.project;
  const auto find = [&](std::string_view project, std::string_view plain) {
    const bool is_self = project == own && std::ranges::count(scope.own_names, plain) > 0;
    return is_self ? std::optional(scope.own_address)
                   : find_records(qualified_name(project, plain), scope, table);
  };
  // The search domain appends the project to a short name.
  const bool is_searched = !domain.empty() && name.ends_with("." + std::string(own));
  const std::string_view short_name = is_searched ? name.substr(0, name.rfind('.')) : name;
  for (const std::string_view key : {name, short_name}) {
    const auto link = scope.links.find(std::string(key));
    if (link == scope.links.end()) continue;
    const auto found = find_in_segments(link->second, scope, table);
    return found ? found : find(own, link->second);
  }
  // BusyBox's nslookup fails unless a name exists with each search domain.
  if (domain.empty() || is_searched || name.find('.') == name.npos) {
    if (auto found = find_in_segments(short_name, scope, table)) return found;
  }
  // The default project, which all roles share, may not shadow an external domain. Nor may its
  // "db.shop" answer for "db.shop.svc".
  const std::size_t dot = name.rfind('.');
  if (domain == ".cluster" || dot == name.npos || !scope.project.empty() ||
      !short_name_of_instance(name).empty()) {
    if (auto found = find(own, name)) return found;
  }
  if (dot == name.npos) return {};
  const std::string_view project = name.substr(dot + 1);
  const std::string_view plain = name.substr(0, dot);
  const bool is_meant =
      !domain.empty() || project == own || is_before_external(project, plain, own, table);
  return is_meant ? find(project, plain) : std::nullopt;
}

// Services may have names that DNS cannot carry.
bool is_encodable(std::string_view name) {
  if (name.size() > 253) return false;
  while (!name.empty()) {
    const std::size_t size = take_until(name, '.').size();
    if (size == 0 || size > 63) return false;
  }
  return true;
}

void add_addresses(const std::string& name, std::string_view words, std::vector<Record>& records) {
  while (!words.empty()) {
    Ipv4 address{};
    if (::inet_pton(AF_INET, std::string(take_until(words, ' ')).c_str(), address.data()) == 1) {
      records.push_back({.name = name, .ttl = task_ttl, .data = address});
    }
  }
}

void add_srv_records(const std::string& name, std::string_view words, std::string_view table,
                     DnsResponse& response) {
  while (!words.empty()) {
    std::string_view key = take_until(words, ' ');
    std::string_view port = take_until(key, ':');
    const std::string_view project = project_of_name(key);
    ServicePlace place{.target = std::string(unqualified_name(key)) + "."};
    place.target.append(project.empty() ? default_project : project).append(cluster_domains[0]);
    if (!is_encodable(place.target)) continue;
    place.port = take_number<std::uint16_t>(port).value_or(0);
    add_addresses(place.target, find_line(table, key).value_or(""), response.additional);
    response.answers.push_back({.name = name, .ttl = task_ttl, .data = std::move(place)});
  }
}

}  // namespace

void update_scope(std::string_view table, TaskScope& scope, bool& forwards) {
  auto words = scope.task.empty() ? std::nullopt : find_line(table, project_separator + scope.task);
  if (!words) return;
  forwards = take_until(*words, ' ') != "internal";
  scope.segments.clear();
  scope.links.clear();
  scope.direct_names.clear();  // It may have lost some, and the table has the others.
  while (!words->empty()) {
    std::string_view target = take_until(*words, ' ');
    const std::string_view name = take_until(target, '=');
    if (target.empty()) {
      scope.segments.emplace_back(name);
    } else {
      scope.links.emplace(name, target);
    }
  }
}

std::optional<DnsResponse> answer_task(const Query& query, const TaskScope& scope,
                                       std::string_view table) {
  if (query.problem != ResponseCode::no_error) return DnsResponse{.code = query.problem};
  const DnsResponse unknown{.code = ResponseCode::name_error};
  std::string_view name = query.name;
  if (name.ends_with(".in-addr.arpa")) {
    // Databases look up their clients, and must not wait for an upstream server.
    take_until(name, '.');
    return find_line(table, name) == "" ? std::optional(unknown) : std::nullopt;
  }
  const auto* domain = std::ranges::find_if(
      cluster_domains, [&](std::string_view one) { return name.ends_with(one); });
  const bool has_domain = domain != std::end(cluster_domains);
  auto words = find_name(name, "", scope, table);
  if (!words && has_domain) {
    words = find_name(name.substr(0, name.size() - domain->size()), *domain, scope, table);
  }
  if (!words) return has_domain ? std::optional(unknown) : std::nullopt;

  DnsResponse response;
  std::vector<Record>& answers = response.answers;
  const auto type = static_cast<RecordType>(query.type);
  if (type == RecordType::a || type == RecordType::any) add_addresses(query.name, *words, answers);
  if (type == RecordType::srv) add_srv_records(query.name, *words, table, response);
  // A server listens on the first address of its name.
  if (scope.has_direct_names && words->starts_with(scope.own_address + " ")) return response;
  // Ids are random, so clients that take the first answer are spread evenly.
  const auto first = answers.empty() ? 0 : static_cast<std::ptrdiff_t>(query.id % answers.size());
  std::rotate(answers.begin(), answers.begin() + first, answers.end());
  return response;
}

std::string_view short_name_of_instance(std::string_view name) {
  const std::string_view first = take_until(name, '.');
  const bool is_instance = !name.empty() && first.size() > name.size() + 1 &&
                           first.starts_with(name) && first[name.size()] == '-' &&
                           first.find_first_not_of("0123456789", name.size() + 1) == first.npos;
  return is_instance ? first : std::string_view();
}

}  // namespace cluster::dns
