#include "agentlib/network/proxy/published/udp_relay.hpp"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <functional>
#include <iterator>
#include <utility>

#include "agentlib/container/task_dns.hpp"
#include "base/files/worker.hpp"

namespace cluster::proxy {
namespace {

constexpr std::size_t udp_sessions_max = 512;  // Each takes one of the agent's descriptors.
constexpr std::chrono::minutes udp_idle_max{2};

}  // namespace

UdpRelay::UdpRelay()
    : epoll_(::epoll_create1(EPOLL_CLOEXEC)),
      wake_(::eventfd(0, EFD_CLOEXEC)),
      buffer_(1 << 16),
      thread_(agentlib::start_worker([this](const std::stop_token& stop) { work(stop); })) {}

Result<void> UdpRelay::open(const Target& port, const std::vector<Target>& targets) {
  if (!epoll_) return Error{Errc::failed, "the agent has too many open files"};
  const std::lock_guard lock(mutex_);
  if (!sockets_.contains(port)) {
    auto opened = net::open_datagram_socket({port.address, port.port});
    if (!opened) return std::move(opened).error();
    const int socket = sockets_[port] = opened->get();
    ports_[socket].socket = *std::move(opened);
    watch(socket);
  }
  set_targets(sockets_.at(port), targets);
  return {};
}

void UdpRelay::close(const Target& port) {
  const std::lock_guard lock(mutex_);
  const auto socket = sockets_.extract(port);
  if (!socket) return;
  set_targets(socket.mapped(), {});
  ports_.erase(socket.mapped());
}

void UdpRelay::set_targets(int port, const std::vector<Target>& targets) {
  if (std::exchange(ports_.at(port).targets, targets) == targets) return;
  for (auto one = sessions_.begin(); one != sessions_.end();) {
    const bool is_stale = one->port == port && std::ranges::count(targets, one->target) == 0;
    one = is_stale ? end_session(one) : std::next(one);
  }
}

void UdpRelay::watch(int socket) {
  epoll_event event{.events = EPOLLIN, .data = {.fd = socket}};
  ::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, socket, &event);
}

void UdpRelay::work(const std::stop_token& stop) {
  watch(wake_.get());
  const std::stop_callback wake(stop, [this] { ::eventfd_write(wake_.get(), 1); });
  while (epoll_ && !stop.stop_requested()) {
    epoll_event event{};
    const int socket = ::epoll_wait(epoll_.get(), &event, 1, 10'000) == 1 ? event.data.fd : -1;
    const std::lock_guard lock(mutex_);
    if (const auto port = ports_.find(socket); port != ports_.end()) from_client(port->second);
    if (const auto one = by_socket_.find(socket); one != by_socket_.end())
      from_instance(one->second);
    while (sessions_.size() > udp_sessions_max ||
           (!sessions_.empty() && Clock::now() - sessions_.front().used > udp_idle_max)) {
      end_session(sessions_.begin());
    }
  }
}

void UdpRelay::from_client(const Port& port) {
  net::DatagramRoute client;
  const auto size = net::receive_datagram(port.socket.get(), buffer_, client);
  if (size < 0 || port.targets.empty()) return;
  const std::string key = std::to_string(port.socket.get()) + " " +
                          to_string(net::to_endpoint(client.peer)) + client.control;
  if (!by_client_.contains(key)) {
    const Target& target = port.targets[std::hash<std::string>()(key) % port.targets.size()];
    const auto address = net::numeric_address({target.address, target.port});
    if (!address) return;
    agentlib::OwnedFile socket(
        ::socket(address->storage.ss_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    const int file = socket.get();
    // slirp4netns keeps the source of a datagram, and a task would take 127.0.0.1 for itself.
    if (target.address.starts_with("127.") && ::geteuid() != 0) {
      const auto source = net::numeric_address({agentlib::rootless_host_gateway, 0});
      if (!source || ::bind(file, source->data(), source->size) != 0) return;
    }
    if (!socket || ::connect(file, address->data(), address->size) != 0) return;
    watch(file);
    by_client_[key] = by_socket_[file] =
        sessions_.insert(sessions_.end(), Session{.key = key,
                                                  .port = port.socket.get(),
                                                  .client = std::move(client),
                                                  .target = target,
                                                  .socket = std::move(socket)});
  }
  const auto session = by_client_.at(key);
  touch(session);
  ::send(session->socket.get(), buffer_.data(), static_cast<std::size_t>(size), 0);
}

void UdpRelay::from_instance(Sessions::iterator session) {
  const ssize_t size = ::recv(session->socket.get(), buffer_.data(), buffer_.size(), 0);
  if (size < 0) return;
  touch(session);
  net::send_datagram(session->port, {buffer_.data(), static_cast<std::size_t>(size)},
                     session->client);
}

void UdpRelay::touch(Sessions::iterator session) {
  session->used = Clock::now();
  sessions_.splice(sessions_.end(), sessions_, session);
}

UdpRelay::Sessions::iterator UdpRelay::end_session(Sessions::iterator session) {
  by_client_.erase(session->key);
  by_socket_.erase(session->socket.get());
  return sessions_.erase(session);
}

}  // namespace cluster::proxy
