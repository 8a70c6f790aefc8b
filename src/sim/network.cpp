#include "sim/network.hpp"

#include <algorithm>
#include <vector>

namespace cluster::sim {

using runtime::Lane;
using runtime::ListenerId;
using runtime::SessionHandler;
using runtime::SessionId;

void Network::stall_sessions(ProcessId one, ProcessId other, Time until) {
  for (const SessionId id : sessions_between(one, other)) {
    for (Time& arrival : find(id)->last_arrival) arrival = std::max(arrival, until);
  }
}

void Network::break_sessions(ProcessId one, ProcessId other) {
  for (const SessionId id : sessions_between(one, other))
    break_session(id, Errc::unreachable, "the connection was reset");
}

std::uint64_t Network::connections(ProcessId dialer) const {
  const auto found = connections_.find(dialer);
  return found == connections_.end() ? 0 : found->second;
}

std::vector<SessionId> Network::sessions_between(ProcessId one, ProcessId other) const {
  std::vector<SessionId> found;
  for (const auto& [number, session] : sessions_) {
    if (!session.is_open || runtime::is_log_lane(session.lane)) continue;
    if (std::minmax(session.process[0], session.process[1]) == std::minmax(one, other))
      found.emplace_back(number * 2);
  }
  return found;
}

// Notifies both ends after a delay, except an end that closed the session itself.
void Network::break_session(SessionId id, Errc code, const char* why) {
  find(id)->is_open = false;
  world_.after(between(world_.random(), faults.delay_min, faults.delay_max), [this, id, code, why] {
    Session* found = find(id);
    if (found == nullptr) return;
    const Session session = std::move(*found);
    erase(id);
    for (SessionId end : {id, other_end(id)}) {
      SessionHandler* handler = session.handler[end_of(end)];
      if (handler != nullptr) handler->on_close(end, Error{code, why});
    }
  });
}

std::optional<Time> Network::resumes_at(ProcessId process) const {
  const auto paused = paused_.find(process);
  if (paused == paused_.end() || paused->second <= world_.now()) return std::nullopt;
  return paused->second;
}

void Network::deliver(Time at, SessionId to, Bytes message) {
  world_.at(at, [this, to, message = std::move(message)]() mutable {
    const Session* session = find(to);
    if (session == nullptr) return;
    const auto later = resumes_at(session->process[end_of(to)]);
    if (later) return deliver(*later, to, std::move(message));
    SessionHandler* handler = session->handler[end_of(to)];
    if (session->is_open && handler != nullptr) handler->on_message(to, std::move(message));
  });
}

void Network::deliver_in_order(Time at, SessionId to, std::optional<Bytes> message) {
  find(to)->arriving[end_of(to)].push_back(std::move(message));
  take_next(at, to);
}

void Network::take_next(Time at, SessionId to) {
  world_.at(at, [this, to] {
    Session* session = find(to);
    if (session == nullptr) return;
    if (const auto later = resumes_at(session->process[end_of(to)])) return take_next(*later, to);
    std::deque<std::optional<Bytes>>& arriving = session->arriving[end_of(to)];
    std::optional<Bytes> next = std::move(arriving.front());
    arriving.pop_front();
    SessionHandler* handler = session->handler[end_of(to)];
    if (next) {
      if (session->is_open && handler != nullptr) handler->on_message(to, *std::move(next));
      return;
    }
    erase(to);
    if (handler != nullptr) handler->on_close(to, Error{Errc::closed, "the peer closed it"});
  });
}

void Network::transmit(Duration delay, SessionId to, Bytes message) {
  Session& session = *find(to);
  const int end = end_of(to);
  const bool is_idle = session.queue[end].empty();
  if (is_idle && !bandwidths_.contains({session.process[1 - end], session.process[end]}))
    return deliver(world_.now() + delay, to, std::move(message));
  const std::size_t size = message.size();
  narrow_bytes_ += size;
  session.queued_bytes[end] += size;
  session.queue[end].push_back({std::move(message), size, delay});
  if (is_idle) transmit_part(to);
}

// Each part takes at most the interval at which slow messages are reported.
void Network::transmit_part(SessionId to) {
  const Session& session = *find(to);
  const int end = end_of(to);
  std::size_t bytes = session.queue[end].front().bytes_left;
  Duration time{};
  const auto link = bandwidths_.find({session.process[1 - end], session.process[end]});
  if (link != bandwidths_.end()) {
    constexpr auto parts_per_second = std::chrono::seconds(1) / runtime::slow_message_interval;
    bytes = std::min<std::size_t>(bytes, link->second / parts_per_second + 1);
    time = std::chrono::microseconds(bytes * 1'000'000 / link->second);
  }
  world_.after(time, [this, to, bytes] { on_transmitted(to, bytes); });
}

void Network::on_transmitted(SessionId to, std::size_t bytes) {
  Session* session = find(to);
  if (session == nullptr || !session->is_open) return;
  const int end = end_of(to);
  std::list<Queued>& queue = session->queue[end];
  const bool is_lost = is_cut(session->process[1 - end], session->process[end]);
  session->queued_bytes[end] -= bytes;
  queue.front().bytes_left -= bytes;
  const bool is_whole = queue.front().bytes_left == 0;
  if (is_whole) {
    if (!is_lost) deliver(world_.now() + queue.front().delay, to, std::move(queue.front().message));
    queue.pop_front();
  }
  if (!queue.empty()) transmit_part(to);
  SessionHandler* handler = session->handler[end];
  if (!is_whole && !is_lost && handler != nullptr && !resumes_at(session->process[end]))
    handler->on_slow_message(to);
}

SimTransport::SimTransport(Network& network, ProcessId process)
    : network_(network), process_(process) {}

SimTransport::~SimTransport() { die(); }

void SimTransport::die() {
  if (std::exchange(is_dead_, true)) return;
  for (auto& [id, listener] : listeners_) network_.listeners_.erase(listener.endpoint);
  listeners_.clear();
  std::vector<SessionId> mine;
  for (auto& [number, session] : network_.sessions_) {
    for (std::uint64_t end : {0, 1}) {
      if (session.process[end] == process_) mine.push_back(SessionId(number * 2 + end));
    }
  }
  for (SessionId id : mine) close(id);
}

Result<ListenerId> SimTransport::listen(const Endpoint& endpoint) {
  if (is_dead_) return Error{Errc::closed, "the simulated process has died"};
  if (network_.listeners_.contains(endpoint)) {
    return Error{Errc::address_in_use, to_string(endpoint) + " is taken"};
  }
  ListenerId id(next_listener_++);
  listeners_[id].endpoint = endpoint;
  network_.listeners_[endpoint] = this;
  return id;
}

Endpoint SimTransport::endpoint(ListenerId id) const {
  auto at = listeners_.find(id);
  return at == listeners_.end() ? Endpoint{} : at->second.endpoint;
}

void SimTransport::serve(ListenerId id, Lane lane, SessionHandler* handler) {
  auto at = listeners_.find(id);
  if (at == listeners_.end()) return;
  if (handler != nullptr) {
    at->second.lanes[lane] = handler;
    return;
  }
  at->second.lanes.erase(lane);
  std::vector<SessionId> accepted;
  for (auto& [number, session] : network_.sessions_) {
    bool is_its = session.process[1] == process_ && session.listener == id && session.lane == lane;
    if (is_its) accepted.push_back(SessionId(number * 2 + 1));
  }
  for (SessionId session : accepted) close(session);
}

void SimTransport::stop_listening(ListenerId id) {
  auto at = listeners_.find(id);
  if (at == listeners_.end()) return;
  while (!at->second.lanes.empty()) serve(id, at->second.lanes.begin()->first, nullptr);
  network_.listeners_.erase(at->second.endpoint);
  listeners_.erase(at);
}

SessionId SimTransport::dial(const Endpoint& to, Lane lane, SessionHandler& handler, NodeId) {
  std::uint64_t number = network_.next_session_++;
  SessionId id(number * 2);
  if (is_dead_) return id;
  Network::Session& session = network_.sessions_[number];
  session.process[0] = process_;
  session.handler[0] = &handler;
  session.lane = lane;
  World& world = network_.world_;
  Duration delay = between(world.random(), network_.faults.delay_min, network_.faults.delay_max);
  world.after(delay, [&network = network_, id, to] {
    Network::Session* found = network.find(id);
    if (found == nullptr) return;  // The session was closed in the meantime, or its process died.
    auto listener = network.listeners_.find(to);
    SimTransport* target = listener == network.listeners_.end() ? nullptr : listener->second;
    if (target != nullptr) return target->connect(id, to);
    SessionHandler* dialer = found->handler[0];
    network.erase(id);
    dialer->on_close(id, Error{Errc::unreachable, "nobody listens there"});
  });
  return id;
}

// Runs at the process that dialed; accepts the session at the listener.
void SimTransport::connect(SessionId dialer_end, const Endpoint& to) {
  Network::Session& session = *network_.find(dialer_end);
  SessionHandler* handler = nullptr;
  for (auto& [listener_id, listener] : listeners_) {
    auto lane = listener.lanes.find(session.lane);
    if (listener.endpoint != to || lane == listener.lanes.end()) continue;
    handler = lane->second;
    session.listener = listener_id;
  }
  bool is_cut = network_.is_cut(session.process[0], process_) ||
                network_.is_cut(process_, session.process[0]);
  SessionHandler* dialer = session.handler[0];
  if (handler == nullptr || is_cut) {
    network_.erase(dialer_end);
    return dialer->on_close(dialer_end, is_cut
                                            ? Error{Errc::unreachable, "timed out"}
                                            : Error{Errc::unsupported, "nobody serves the lane"});
  }
  session.process[1] = process_;
  session.handler[1] = handler;
  session.is_open = true;
  network_.connections_[session.process[0]] += 1;
  handler->on_open(Network::other_end(dialer_end), Endpoint{});
  if (network_.find(dialer_end) != nullptr) dialer->on_open(dialer_end, to);
}

bool SimTransport::send(SessionId id, Bytes message) {
  Network::Session* found = network_.find(id);
  if (is_dead_ || found == nullptr || !found->is_open) return false;
  Network::Session& session = *found;
  if (session.handler[Network::end_of(id)] == nullptr) return false;  // We have closed it.
  World& world = network_.world_;
  Random& random = world.random();
  const NetworkFaults& faults = network_.faults;
  SessionId other = Network::other_end(id);
  int to = Network::end_of(other);
  network_.messages_ += 1;
  bool is_cut = network_.is_cut(process_, session.process[to]);
  bool is_datagram = runtime::is_log_lane(session.lane);
  if (is_cut && !is_datagram) {
    network_.break_session(id, Errc::unreachable, "the network was cut");
    return false;
  }
  if (!is_datagram && faults.break_permille > 0 && random.chance(faults.break_permille, 1000)) {
    network_.break_session(id, Errc::unreachable, "the connection was lost");
    return false;
  }
  bool is_doubled = is_datagram && !is_cut && random.chance(faults.double_permille, 1000);
  if (is_datagram && network_.rewrite_log_message) network_.rewrite_log_message(process_, message);
  if (is_datagram && network_.on_log_message) {
    network_.on_log_message(process_, message, is_doubled);
  }
  if (is_cut || (is_datagram && random.chance(faults.loss_permille, 1000))) {
    network_.lost_ += 1;
    return true;
  }
  for (int copy = 0; copy < (is_doubled ? 2 : 1); ++copy) {
    bool is_slow = random.chance(faults.slow_permille, 1000);
    Time arrival = world.now() +
                   between(random, faults.delay_min, is_slow ? faults.slow_max : faults.delay_max);
    if (!is_datagram) {
      arrival = std::max(arrival, session.last_arrival[to]);
      session.last_arrival[to] = arrival;
    }
    if (is_datagram) {
      network_.transmit(arrival - world.now(), other, message);
    } else {
      network_.deliver_in_order(arrival, other, message);
    }
  }
  return true;
}

std::size_t SimTransport::queued_bytes(SessionId id) const {
  const Network::Session* session = network_.find(id);
  if (session == nullptr || !session->is_open) return 0;
  return session->queued_bytes[Network::end_of(Network::other_end(id))];
}

void SimTransport::close(SessionId id) {
  Network::Session* session = network_.find(id);
  if (session == nullptr) return;
  bool was_connected = static_cast<bool>(session->process[1]);
  if (!was_connected) return network_.erase(id);
  session->handler[Network::end_of(id)] = nullptr;
  // The session is already broken, and the other end will be notified.
  if (!session->is_open) return;
  if (runtime::is_log_lane(session->lane)) {
    return network_.break_session(id, Errc::closed, "the peer closed it");
  }
  // Messages that were sent before still arrive.
  const SessionId other = Network::other_end(id);
  const int to = Network::end_of(other);
  World& world = network_.world_;
  const Time arrival =
      world.now() + between(world.random(), network_.faults.delay_min, network_.faults.delay_max);
  network_.deliver_in_order(std::max(arrival, session->last_arrival[to]), other, std::nullopt);
}

}  // namespace cluster::sim
