#include "bench/shape/master_probe.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <atomic>

#include "bench/service/cluster.hpp"
#include "cluster/gateway.hpp"

namespace bench {

struct MasterProbe::Readings {
  std::atomic<std::uint16_t> http_port;
  std::atomic<bool> is_wanted;  // The timer costs CPU time, so it is slow until then.
  std::atomic<double> wall_ms;
  std::atomic<double> cpu_ms;
};

namespace {

MasterProbe::Readings* map_readings(const std::string& directory) {
  constexpr std::size_t size = sizeof(MasterProbe::Readings);
  const std::string path = directory + ".probe";
  const int file = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (file < 0 || ::ftruncate(file, size) != 0) give_up("cannot create " + path);
  void* memory = ::mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  ::close(file);
  if (memory == MAP_FAILED) give_up("cannot map " + path);
  return static_cast<MasterProbe::Readings*>(memory);
}

double clock_ms(clockid_t clock) {
  timespec time{};
  ::clock_gettime(clock, &time);
  return static_cast<double>(time.tv_sec) * 1e3 + static_cast<double>(time.tv_nsec) / 1e6;
}

class PauseTimer {
 public:
  PauseTimer(runtime::Host& host, MasterProbe::Readings& readings)
      : host_(host), readings_(readings), alarm_(host.make_alarm([this] { turn(); })) {
    turn();
  }

 private:
  void turn() {
    const Pause now{clock_ms(CLOCK_MONOTONIC), clock_ms(CLOCK_THREAD_CPUTIME_ID)};
    if (last_) {
      if (const double wall = now.wall_ms - last_->wall_ms; wall > readings_.wall_ms)
        readings_.wall_ms = wall;
      if (const double cpu = now.cpu_ms - last_->cpu_ms; cpu > readings_.cpu_ms)
        readings_.cpu_ms = cpu;
    }
    if (readings_.is_wanted) last_ = now;
    alarm_->set(host_.now() + std::chrono::milliseconds(last_ ? 5 : 100));
  }

  runtime::Host& host_;
  MasterProbe::Readings& readings_;
  const std::unique_ptr<runtime::Alarm> alarm_;
  std::optional<Pause> last_;
};

}  // namespace

void set_up_probed_master(Runtime& runtime, NodeOptions& options) {
  MasterProbe::Readings* readings = map_readings(options.directory);
  readings->http_port = free_ports(1).front();
  options.gateway = web_gateway({.listen = {"127.0.0.1", readings->http_port}});
  options.agent_timeout = NodeOptions().agent_timeout;
  // The timer runs until the process is killed.
  runtime::run_on_node(runtime.host(), [&] { new PauseTimer(runtime.host(), *readings); });
}

MasterProbe::MasterProbe(const std::string& directory) : readings_(map_readings(directory)) {
  readings_->is_wanted = true;
}

Pause MasterProbe::take_pause() {
  return {readings_->wall_ms.exchange(0), readings_->cpu_ms.exchange(0)};
}

void MasterProbe::fetch(const std::string& path, const std::string& token) const {
  const int socket = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(readings_->http_port);
  const std::string request =
      "GET " + path +
      " HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\nAuthorization: Bearer " + token +
      "\r\n\r\n";
  if (::connect(socket, reinterpret_cast<sockaddr*>(&address), sizeof address) != 0 ||
      ::send(socket, request.data(), request.size(), MSG_NOSIGNAL) != std::ssize(request))
    give_up("cannot request " + path);
  std::string response;
  std::array<char, 65536> part{};
  for (ssize_t size = 0; (size = ::read(socket, part.data(), part.size())) > 0;)
    response.append(part.data(), static_cast<std::size_t>(size));
  ::close(socket);
  if (!response.starts_with("HTTP/1.1 200")) give_up(path + ": " + response.substr(0, 1000));
}

}  // namespace bench
