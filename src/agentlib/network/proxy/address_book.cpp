#include "agentlib/network/proxy/address_book.hpp"

#include <algorithm>
#include <utility>

#include "agentlib/network/dns/task_zone.hpp"
#include "base/text/lower_case.hpp"
#include "cluster/project_names.hpp"

namespace cluster::proxy {
namespace {

constexpr std::string_view domain = ".cluster";

std::string_view take_line(std::string_view& text) {
  const std::size_t end = std::min(text.find('\n'), text.size());
  const std::string_view line = text.substr(0, end);
  text.remove_prefix(std::min(end + 1, text.size()));
  return line;
}

}  // namespace

std::optional<AddressBook> AddressBook::parse(std::string_view lines) {
  const std::string_view head = take_line(lines);
  const auto block = head.starts_with("# ") ? parse_block(head.substr(2)) : std::nullopt;
  if (!block) return {};
  AddressBook book(*block);
  while (!lines.empty()) {
    const std::string_view line = take_line(lines);
    const std::size_t space = line.find(' ');
    if (space == line.npos) return {};
    const auto address = parse_ipv4(line.substr(0, space));
    std::string service(line.substr(line.rfind(' ') + 1));
    if (service.ends_with(domain)) service.resize(service.size() - domain.size());
    if (!address || !book.block_.has(*address) || service.empty()) return {};
    const bool is_first = book.addresses_.emplace(lower_case(service), *address).second;
    if (is_first) book.services_[*address] = std::move(service);
  }
  return book;
}

std::optional<std::uint32_t> AddressBook::find(const std::string& service) const {
  const auto known = addresses_.find(lower_case(service));
  const bool is_its = known != addresses_.end() && services_.at(known->second) == service;
  return is_its ? std::optional(known->second) : std::nullopt;
}

const std::string* AddressBook::name_at(std::uint32_t address) const {
  const auto known = services_.find(address);
  return known == services_.end() ? nullptr : &known->second;
}

std::optional<std::uint32_t> AddressBook::assign(const std::string& service) {
  const std::string key = lower_case(service);
  if (const auto known = addresses_.find(key); known != addresses_.end()) {
    services_[known->second] = service;
    return known->second;
  }
  if (block_.size() < 4) return {};
  const std::uint32_t end = mark_of(block_);
  // Addresses that became free are used only when there are no others.
  std::uint32_t address = services_.empty() ? block_.first + 1 : services_.rbegin()->first + 1;
  if (address >= end) {
    address = block_.first + 1;
    for (const auto& [taken, name] : services_) {
      if (taken != address) break;
      ++address;
    }
  }
  if (address >= end) return {};
  services_[address] = service;
  addresses_[key] = address;
  return address;
}

void AddressBook::keep_only(const std::set<std::string>& services) {
  std::erase_if(services_, [&](const auto& one) { return !services.contains(one.second); });
  std::erase_if(addresses_, [&](const auto& one) { return !services_.contains(one.second); });
}

std::string AddressBook::lines() const {
  std::string text = "# " + block_.text() + "\n";
  for (const auto& [address, service] : services_) {
    text += ipv4_text(address) + " ";
    const std::string instance = qualified_name(
        project_of_name(service), dns::short_name_of_instance(unqualified_name(service)));
    if (!instance.empty() || service.find('.') == service.npos) text += service + " ";
    if (!instance.empty() && !addresses_.contains(lower_case(instance))) text += instance + " ";
    text += service + std::string(domain) + "\n";
  }
  return text;
}

}  // namespace cluster::proxy
