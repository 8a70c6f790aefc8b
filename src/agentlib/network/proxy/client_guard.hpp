// Tells the machine's rules for `allow_from` (agentlib/guard) what the masters know, and makes them
// anew if a firewall has removed them.
//
// Blocks, so use it on a background thread.
#pragma once

#include <chrono>
#include <string>

#include "agentlib/network/proxy/address_book.hpp"
#include "agentlib/network/proxy/allowed_clients.hpp"

namespace cluster::proxy {

class ClientGuard {
 public:
  explicit ClientGuard(const std::string& agent_directory);
  ClientGuard(const ClientGuard&) = delete;

  bool is_possible() const { return is_possible_; }
  bool has_rules() const;

  // These note changes for `tell`: see `AllowedClients`.
  void update(const wire::InstanceRows&);
  void forget_addresses() { has_new_addresses_ = true; }

  // Returns what went wrong, or nothing. The book is null if services have no addresses.
  std::string tell(const AddressBook*);

 private:
  std::string directory_of(const wire::InstanceRow&) const;

  const std::string directory_;
  const bool is_possible_;
  AllowedClients clients_;
  bool has_new_addresses_ = false;
  std::chrono::steady_clock::time_point look_at_{};  // At the rules, also without news.
};

}  // namespace cluster::proxy
