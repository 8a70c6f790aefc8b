// Runs a program as the provider of node pools. docs/operations/pools.md describes the protocol.
#include <poll.h>
#include <sys/mman.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstddef>
#include <string_view>
#include <utility>

#include "api/model/pool.hpp"
#include "base/files/subprocess.hpp"
#include "cluster/machine_provider.hpp"
#include "cluster/project_names.hpp"

namespace cluster {
namespace {

class ProgramProvider final : public MachineProvider {
 public:
  explicit ProgramProvider(std::string path) : path_(std::move(path)) {}

  Result<std::string> create(const MachineRequest& request, const std::stop_token& stop) override {
    auto output = run("create", request, stop);
    if (!output) return std::move(output).error();
    return std::move(output->provider_id);
  }
  Result<std::vector<ProvidedMachine>> list(const MachineRequest& request,
                                            const std::stop_token& stop) override {
    auto output = run("list", request, stop);
    if (!output) return std::move(output).error();
    return std::move(output->machines);
  }
  Result<void> remove(const MachineRequest& request, const std::stop_token& stop) override {
    const auto output = run("delete", request, stop);
    return output ? Result<void>() : output.error();
  }

 private:
  // It polls, because a process that the program has detached may keep the pipe open.
  static Result<std::string> read_output(int pipe, const std::stop_token& stop) {
    constexpr std::size_t size_max = 4u << 20;
    std::string text;
    std::array<char, 4096> buffer{};
    while (!stop.stop_requested()) {
      pollfd readable{.fd = pipe, .events = POLLIN, .revents = 0};
      if (::poll(&readable, 1, 100) <= 0) continue;
      const ssize_t count = ::read(pipe, buffer.data(), buffer.size());
      if (count == 0) return text;
      if (count > 0) text.append(buffer.data(), static_cast<std::size_t>(count));
      if (text.size() > size_max) return Error{Errc::too_large, "its output has over 4 MiB"};
    }
    return Error{Errc::timed_out, "the provider has not closed its output in time"};
  }

  Result<ProviderOutput> run(const std::string& verb, const MachineRequest& request,
                             const std::stop_token& stop) const {
    // Other users of this machine could read the join token in arguments.
    const agentlib::OwnedFile input(::memfd_create("request", MFD_CLOEXEC));
    if (!input || !agentlib::write_whole(input.get(), encode_provider_input(request)) ||
        ::lseek(input.get(), 0, SEEK_SET) != 0)
      return agentlib::system_error("pass the request to " + path_, errno);
    agentlib::SubprocessOptions options{
        .arguments = {path_, verb}, .environment = {}, .input = input.get()};
    for (char** entry = environ; *entry != nullptr; ++entry) {
      const std::string_view text(*entry);
      const std::size_t equals = text.find('=');
      options.environment.emplace(text.substr(0, equals), text.substr(equals + 1));
    }
    const auto process = agentlib::Subprocess::start(options);
    if (!process) return Error{Errc::invalid_argument, process.error().context};
    const std::stop_callback on_stop(stop, [&] { (*process)->kill(); });
    const auto text = read_output((*process)->output(), stop);
    if (!text) return text.error();
    const auto ended = (*process)->finish();
    auto output = parse_provider_output(verb, *text);
    if (!ended && (output || output.error().code == Errc::protocol)) return ended.error();
    return output;
  }

  const std::string path_;
};

}  // namespace

std::shared_ptr<MachineProvider> find_provider_program(
    const std::string& name, const std::vector<std::string>& directories) {
  if (!is_project_name(name)) return nullptr;  // Such a name cannot lead out of a directory.
  for (const std::string& directory : directories) {
    const std::string path = std::string(directory).append("/").append(name);
    if (!directory.empty() && ::access(path.c_str(), X_OK) == 0)
      return std::make_shared<ProgramProvider>(path);
  }
  return nullptr;
}

}  // namespace cluster
