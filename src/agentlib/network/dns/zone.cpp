#include "agentlib/network/dns/zone.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "cluster/project_names.hpp"

namespace cluster::dns {
namespace {

constexpr std::string_view addresses = "addr";
constexpr std::size_t domain_size_max = 100;  // Leaves room for names below it.

std::string lower(std::string_view text) {
  std::string result(text);
  for (char& c : result) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return result;
}

std::string_view take_label(std::string_view& name) {
  const std::string_view label = name.substr(0, name.find('.'));
  name.remove_prefix(std::min(label.size() + 1, name.size()));
  return label;
}

bool asks_for(const Query& query, RecordType type) {
  return query.type == static_cast<std::uint16_t>(type);
}

template <class T>
void shuffle(std::vector<T>& all, Random& random) {
  for (std::size_t i = all.size(); i > 1; --i) std::swap(all[i - 1], all[random.below(i)]);
}

// Returns "db.shop" for "shop~db".
std::string zone_name(std::string_view name) {
  const std::string_view project = project_of_name(name);
  return lower(unqualified_name(name)).append(project.empty() ? "" : ".").append(project);
}

// Returns the version's name, "3.web", if `job` is "web.3".
std::string version_name(const wire::InstanceRow& row) {
  const std::string end = "." + std::to_string(row.version);
  if (row.version == 0 || !row.job.ends_with(end)) return {};
  return end.substr(1) + "." + zone_name(row.job.substr(0, row.job.size() - end.size()));
}

}  // namespace

Result<std::string> parse_domain(std::string_view text) {
  std::string domain = lower(text);
  if (domain.ends_with('.')) domain.pop_back();
  std::string_view rest = domain;
  bool is_valid = !rest.empty() && rest.size() <= domain_size_max && !rest.ends_with('.');
  while (is_valid && !rest.empty()) {
    const std::string_view label = take_label(rest);
    is_valid = !label.empty() && label.size() <= 63 && !label.starts_with('-') &&
               label.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == label.npos;
  }
  if (is_valid) return domain;
  return Error{Errc::invalid_argument, "\"" + std::string(text) +
                                           "\" is no domain; write letters, digits and - with dots "
                                           "between, such as \"cluster\" or \"dc1.example.com\""};
}

Zone::Zone(const wire::InstanceRows& rows, ZoneOptions options, std::uint32_t serial)
    : options_(std::move(options)), serial_(serial) {
  // The first of equal names wins: services, then instances, in the default project first.
  std::array<decltype(services_), 4> ranks;
  for (const wire::InstanceRow& row : rows.rows) {
    const std::size_t rank = project_of_name(row.service).empty() ? 0 : 2;
    auto& services = ranks[rank];
    auto& single = ranks[rank + 1];
    Instances& its = services[zone_name(row.service)];
    const std::string version = lower(version_name(row));
    if (!version.empty()) services[version];
    const std::string own = zone_name(row.own_name());
    if (!row.is_ready && own.empty()) continue;
    const auto address = parse_address(row.address);
    if (!address) {
      if (row.is_ready) ++without_address_;
      continue;
    }
    Instance instance{.address = *address, .ports = row.ports};
    for (wire::InstancePort& port : instance.ports) {
      port.name = lower(port.name);
      port.protocol = lower(port.protocol);
    }
    if (!own.empty()) {
      single[own].push_back(instance);
      single[zone_name(row.service + "-" + std::to_string(*row.index))].push_back(instance);
    }
    if (!row.is_ready) continue;
    if (!version.empty()) services[version].push_back(instance);
    its.push_back(std::move(instance));
  }
  for (auto& names : ranks) services_.merge(names);
}

std::optional<Zone::Address> Zone::parse_address(const std::string& text) {
  if (Ipv4 v4{}; ::inet_pton(AF_INET, text.c_str(), v4.data()) == 1) return v4;
  if (Ipv6 v6{}; ::inet_pton(AF_INET6, text.c_str(), v6.data()) == 1) return v6;
  return std::nullopt;
}

std::optional<Zone::Address> Zone::read_target(std::string_view label) {
  label = label.substr(0, label.find('-'));  // The port only makes the name unique.
  std::vector<std::uint8_t> bytes;
  for (std::size_t i = 0; i < label.size(); ++i) {
    const std::size_t digit = std::string_view("0123456789abcdef").find(label[i]);
    if (digit == std::string_view::npos) return std::nullopt;
    if (i % 2 == 0) bytes.push_back(0);
    bytes.back() = static_cast<std::uint8_t>(bytes.back() << 4 | digit);
  }
  const auto copy = [&](auto address) {
    std::ranges::copy(bytes, address.begin());
    return Address(address);
  };
  if (label.size() == 8) return copy(Ipv4());
  if (label.size() == 32) return copy(Ipv6());
  return std::nullopt;
}

std::string Zone::target_of(const Address& address, std::uint16_t port) const {
  std::string text;
  const auto write = [&](const auto& bytes) {
    for (const std::uint8_t byte : bytes) {
      text += "0123456789abcdef"[byte >> 4];
      text += "0123456789abcdef"[byte & 0xf];
    }
  };
  std::visit(write, address);
  return text + "-" + std::to_string(port) + "." + std::string(addresses) + "." + options_.domain;
}

Record Zone::start() const {
  return {.name = options_.domain,
          .ttl = options_.ttl,
          .data = ZoneStart{.server = "ns." + options_.domain,
                            .mailbox = "hostmaster." + options_.domain,
                            .serial = serial_,
                            .interval = options_.ttl}};
}

DnsResponse Zone::nothing(ResponseCode code) const {
  return {.code = code, .answers = {}, .authority = {start()}, .additional = {}};
}

DnsResponse Zone::answer(const Query& query, Random& random) const {
  if (query.problem != ResponseCode::no_error) return {.code = query.problem};
  std::string_view name = query.name;
  if (name == options_.domain) {
    if (!asks_for(query, RecordType::soa) && !asks_for(query, RecordType::any)) {
      return nothing(ResponseCode::no_error);
    }
    return {.answers = {start()}};
  }
  if (!name.ends_with("." + options_.domain)) return {.code = ResponseCode::refused};
  name.remove_suffix(options_.domain.size() + 1);

  std::string_view port, protocol;
  std::string_view service = name;
  if (name.starts_with('_')) {
    port = take_label(service).substr(1);
    if (service.starts_with('_')) protocol = take_label(service).substr(1);
  }
  const auto known = services_.find(service);
  if (known != services_.end()) {
    // "_tcp.web" is no service, but there are names below it.
    if (!port.empty() && protocol.empty()) return nothing(ResponseCode::no_error);
    return answer_service(query, known->second, port, protocol, random);
  }
  const std::string_view label = take_label(name);
  const auto address = name == addresses ? read_target(label) : std::nullopt;
  if (!address) {
    return nothing(has_names_below(service) ? ResponseCode::no_error : ResponseCode::name_error);
  }
  const bool is_v4 = std::holds_alternative<Ipv4>(*address);
  if (!asks_for(query, is_v4 ? RecordType::a : RecordType::aaaa) &&
      !asks_for(query, RecordType::any)) {
    return nothing(ResponseCode::no_error);
  }
  Record record{.name = query.name, .ttl = options_.ttl};
  std::visit([&](const auto& bytes) { record.data = bytes; }, *address);
  return {.answers = {std::move(record)}};
}

bool Zone::has_names_below(std::string_view name) const {
  if (name == addresses) return true;
  const std::string end = "." + std::string(name);
  return std::ranges::any_of(services_, [&](const auto& one) { return one.first.ends_with(end); });
}

DnsResponse Zone::answer_service(const Query& query, const Instances& instances,
                                 std::string_view port, std::string_view protocol,
                                 Random& random) const {
  DnsResponse response;
  std::set<Address> seen;
  const auto address_record = [&](std::string name, const Address& address) {
    Record record{.name = std::move(name), .ttl = options_.ttl};
    std::visit([&](const auto& bytes) { record.data = bytes; }, address);
    return record;
  };
  if (asks_for(query, RecordType::srv)) {
    for (const Instance& instance : instances) {
      for (std::size_t i = 0; i < instance.ports.size(); ++i) {
        const wire::InstancePort& its = instance.ports[i];
        const bool is_meant =
            port.empty() ? i == 0
                         : its.protocol == protocol && ((!its.name.empty() && its.name == port) ||
                                                        std::to_string(i) == port);
        if (!is_meant) continue;
        std::string target = target_of(instance.address, its.port);
        response.additional.push_back(address_record(target, instance.address));
        response.answers.push_back(
            {.name = query.name,
             .ttl = options_.ttl,
             .data = ServicePlace{.port = its.port, .target = std::move(target)}});
      }
    }
  } else if (port.empty()) {
    for (const Instance& instance : instances) {
      const bool is_v4 = std::holds_alternative<Ipv4>(instance.address);
      const bool is_wanted = asks_for(query, is_v4 ? RecordType::a : RecordType::aaaa) ||
                             asks_for(query, RecordType::any);
      if (!is_wanted || !seen.insert(instance.address).second) continue;
      response.answers.push_back(address_record(query.name, instance.address));
    }
  }
  if (response.answers.empty()) return nothing(ResponseCode::no_error);
  shuffle(response.answers, random);
  return response;
}

}  // namespace cluster::dns
