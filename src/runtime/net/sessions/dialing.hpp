// Connects to a host that may have several addresses (RFC 8305, "Happy Eyeballs").
//
// An address that does not answer must not delay the others: the next one is tried after a short
// delay, or as soon as one has failed, and the first connection that succeeds is used.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "cluster/result.hpp"
#include "runtime/host.hpp"
#include "runtime/net/asio.hpp"
#include "runtime/net/name_lookups.hpp"
#include "runtime/net/sessions/watched_socket.hpp"

namespace cluster::net {

// Remembers whether the address that was last used for an endpoint worked.
class AddressBook {
 public:
  // Moves an address that worked to the front, and one where no peer of ours was found to the end.
  void sort(const Endpoint&, std::vector<SocketAddress>&) const;
  void note(const Endpoint&, const SocketAddress&, bool has_worked);

 private:
  struct Entry {
    SocketAddress address;
    bool has_worked;
  };
  std::map<Endpoint, Entry> entries_;
};

class Dialing {
 public:
  using OnEnd = std::function<void(Result<WatchedSocket>)>;

  // Node thread only. `attempt_delay` is the time after which the next address is tried as well.
  Dialing(asio::io_context&, NameLookups&, AddressBook&, Endpoint, Duration attempt_delay);
  Dialing(const Dialing&) = delete;
  Dialing& operator=(const Dialing&) = delete;

  // Calls `on_end` once, perhaps inside this call, unless this object is destroyed before.
  void start(OnEnd on_end);

  // Remembers for later dialing whether the peer at the chosen address speaks our protocol.
  void note(bool has_worked) const;

  bool is_looking_up() const { return wish_ != nullptr && attempt_last_ == 0; }

 private:
  struct Attempt {
    SocketAddress address;
    WatchedSocket socket;
  };

  void on_addresses(std::vector<SocketAddress>);
  void try_next();
  void on_outcome(int attempt);
  void end(Result<WatchedSocket>);

  asio::io_context& io_;
  NameLookups& lookups_;
  AddressBook& book_;
  const Endpoint endpoint_;
  const Duration attempt_delay_;
  OnEnd on_end_;
  NameLookups::Wish wish_;
  // The addresses that are not tried yet; the next one is the last element.
  std::vector<SocketAddress> addresses_;
  std::map<int, Attempt> attempts_;  // The attempts in progress.
  int attempt_last_ = 0;
  asio::steady_timer timer_;  // Expires when the next address should be tried.
  Error last_failure_{Errc::unreachable, "it has no address"};
  std::optional<SocketAddress> chosen_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::net
