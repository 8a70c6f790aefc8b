// Runs .aurora files with load_aurora.py, which the build embeds.
#include <unistd.h>

#include <array>
#include <cerrno>
#include <utility>

#include "base/files/subprocess.hpp"
#include "cluster/import.hpp"

namespace cluster {
namespace importing::aurora {
extern const char* const loader_source;
}

namespace {

constexpr std::size_t aurora_json_size_max = 64u << 20;

Result<std::string> jobs_of_aurora_file(const std::string& path, const ImportRequest& request) {
  agentlib::SubprocessOptions options{
      .arguments = {"python3", "-c", importing::aurora::loader_source, path},
      .environment = request.environment};
  for (const auto& [name, value] : request.variables)
    options.arguments.push_back(name + "=" + value);
  const auto python = agentlib::Subprocess::start(options);
  if (!python) return python.error();
  std::string json;
  std::array<char, 4096> part{};
  while (true) {
    const ssize_t size = ::read((*python)->output(), part.data(), part.size());
    if (size < 0 && errno == EINTR) continue;
    if (size <= 0) break;
    json.append(part.data(), static_cast<std::size_t>(size));
    if (json.size() > aurora_json_size_max) return Error{Errc::too_large, "its jobs exceed 64 MiB"};
  }
  if (auto ended = (*python)->finish(); !ended) return std::move(ended).error();
  return json;
}

}  // namespace

Result<void> evaluate_aurora_files(ImportRequest& request) {
  for (ImportFile& file : request.files) {
    if (!file.name.ends_with(".aurora")) continue;
    auto json = jobs_of_aurora_file(file.name, request);
    if (!json) return Error{Errc::invalid_argument, file.name + ": " + json.error().context};
    file.bytes = *std::move(json);
  }
  return {};
}

}  // namespace cluster
