#include "runtime/net/sessions/dialing.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include "cluster/text.hpp"

namespace cluster::net {
namespace {

constexpr std::size_t entries_max = 1000;

bool is_same(const SocketAddress& a, const SocketAddress& b) {
  return a.size == b.size && std::memcmp(&a.storage, &b.storage, a.size) == 0;
}

// Alternates between IPv6 and IPv4, starting with the system's preference, because one of the two
// may not work at all.
std::vector<SocketAddress> take_turns(const std::vector<SocketAddress>& found) {
  std::vector<SocketAddress> first;
  std::vector<SocketAddress> second;
  for (const auto& address : found) {
    bool is_first = address.storage.ss_family == found.front().storage.ss_family;
    (is_first ? first : second).push_back(address);
  }
  std::vector<SocketAddress> all;
  for (std::size_t i = 0; i < std::max(first.size(), second.size()); ++i) {
    if (i < first.size()) all.push_back(first[i]);
    if (i < second.size()) all.push_back(second[i]);
  }
  return all;
}

}  // namespace

void AddressBook::sort(const Endpoint& endpoint, std::vector<SocketAddress>& addresses) const {
  auto found = entries_.find(endpoint);
  if (found == entries_.end()) return;
  std::stable_partition(addresses.begin(), addresses.end(), [&](const SocketAddress& address) {
    return is_same(address, found->second.address) == found->second.has_worked;
  });
}

void AddressBook::note(const Endpoint& endpoint, const SocketAddress& address, bool has_worked) {
  // The entries only save time, so they may be lost.
  if (entries_.size() >= entries_max) entries_.clear();
  entries_.insert_or_assign(endpoint, Entry{address, has_worked});
}

Dialing::Dialing(asio::io_context& io, NameLookups& lookups, AddressBook& book, Endpoint endpoint,
                 Duration attempt_delay)
    : io_(io),
      lookups_(lookups),
      book_(book),
      endpoint_(std::move(endpoint)),
      attempt_delay_(attempt_delay),
      timer_(io) {}

void Dialing::start(OnEnd on_end) {
  on_end_ = std::move(on_end);
  if (auto address = numeric_address(endpoint_)) return on_addresses({*address});
  auto wish = lookups_.find(endpoint_.host, [this](const NameLookups::Answer& answer) {
    if (answer) return on_addresses(*answer);
    end(Error{answer.error().code,
              "no address for '" + endpoint_.host + "': " + answer.error().context});
  });
  if (!wish) return end(std::move(wish).error());
  wish_ = *std::move(wish);
}

void Dialing::on_addresses(std::vector<SocketAddress> found) {
  if (!found.empty()) addresses_ = take_turns(found);
  for (auto& address : addresses_) set_port(address, endpoint_.port);
  book_.sort(endpoint_, addresses_);
  std::reverse(addresses_.begin(), addresses_.end());
  try_next();
}

void Dialing::try_next() {
  while (!addresses_.empty()) {
    const SocketAddress address = addresses_.back();
    addresses_.pop_back();
    auto socket = start_connect(address);
    if (!socket) {
      last_failure_ = std::move(socket).error();
      continue;
    }
    Attempt attempt{.address = address, .socket = WatchedSocket(io_)};
    if (!attempt.socket.watch(*std::move(socket))) {
      last_failure_ = {Errc::unreachable, "the socket cannot be watched"};
      continue;
    }
    const int id = ++attempt_last_;
    auto& kept = attempts_.emplace(id, std::move(attempt)).first->second;
    kept.socket.wait_writable(
        lifeline_.guard([this, id](const asio::error_code&) { on_outcome(id); }));
    if (addresses_.empty()) return;
    timer_.expires_after(attempt_delay_);
    timer_.async_wait(lifeline_.guard([this, id](const asio::error_code& failure) {
      if (!failure && id == attempt_last_) try_next();
    }));
    return;
  }
  if (attempts_.empty()) {
    end(Error{Errc::unreachable,
              "cannot reach " + to_string(endpoint_) + ": " + last_failure_.context});
  }
}

void Dialing::on_outcome(int id) {
  auto attempt = attempts_.find(id);
  if (attempt == attempts_.end()) return;  // Another attempt was faster.
  if (auto outcome = connect_outcome(attempt->second.socket.get()); !outcome) {
    last_failure_ = std::move(outcome).error();
    attempts_.erase(attempt);
    return try_next();
  }
  chosen_ = attempt->second.address;
  WatchedSocket socket = std::move(attempt->second.socket);
  addresses_.clear();
  attempts_.clear();
  timer_.cancel();
  end(std::move(socket));
}

void Dialing::end(Result<WatchedSocket> outcome) {
  auto on_end = std::exchange(on_end_, nullptr);
  on_end(std::move(outcome));  // The call may have destroyed this object.
}

void Dialing::note(bool has_worked) const {
  if (chosen_) book_.note(endpoint_, *chosen_, has_worked);
}

}  // namespace cluster::net
