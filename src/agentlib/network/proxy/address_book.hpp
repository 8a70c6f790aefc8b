// Which address each service has on this machine. An address stays with its service, so programs
// may remember it. Pure.
//
// The book is stored as the lines that tasks get for their /etc/hosts:
//
//   # 127.64.16.0/20
//   127.64.16.1 db db.cluster
//   127.64.16.2 shop.v2.cluster
//   127.64.16.3 shop~db shop~db.cluster
//   127.64.16.4 kafka-0.kafka kafka-0 kafka-0.kafka.cluster
//
// A service with a dot in its name has only the long one, so that none can take the place of
// "example.org". The last line is that of an instance, whose shortest name a service may take.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "agentlib/network/proxy/ipv4.hpp"

namespace cluster::proxy {

class AddressBook {
 public:
  // The first address and the last two belong to no service: one of them marks the block as taken.
  explicit AddressBook(AddressBlock block) : block_(block) {}
  static std::uint32_t mark_of(const AddressBlock& block) { return block.last() - 1; }
  // Reads stored lines. Returns nothing if they are damaged.
  static std::optional<AddressBook> parse(std::string_view lines);

  const AddressBlock& block() const { return block_; }
  std::optional<std::uint32_t> find(const std::string& service) const;
  const std::string* name_at(std::uint32_t address) const;  // nullptr: no service has it.
  // Returns the service's address, and chooses one if it has none. Returns nothing if all are
  // taken. Names of hosts have no case, so "db" takes over the address of "DB".
  std::optional<std::uint32_t> assign(const std::string& service);
  // Forgets the addresses of all other services.
  void keep_only(const std::set<std::string>& services);

  std::string lines() const;

 private:
  AddressBlock block_;
  std::map<std::uint32_t, std::string> services_;   // By address, so that new ones come last.
  std::map<std::string, std::uint32_t> addresses_;  // By the name in lower case.
};

}  // namespace cluster::proxy
