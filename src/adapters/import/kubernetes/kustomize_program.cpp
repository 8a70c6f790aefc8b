#include "adapters/import/kubernetes/kustomize_program.hpp"

#include <utility>

#include "adapters/import/kubernetes/kustomization_files.hpp"
#include "base/files/subprocess.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::importing::kubernetes {
namespace {

constexpr std::size_t rendered_size_max = 256u << 20;

// `folder` is absolute, so that it is taken neither for an option nor for a URL.
Result<std::string> run_kustomize(const std::string& folder,
                                  const std::map<std::string, std::string>& environment) {
  agentlib::SubprocessOptions options{.arguments = {"kustomize", "build", folder},
                                      .environment = environment};
  options.environment["GIT_TERMINAL_PROMPT"] = "0";  // A background process cannot ask.
  if (!agentlib::has_program("kustomize")) options.arguments = {"kubectl", "kustomize", folder};
  const auto program = agentlib::Subprocess::start(options);
  if (!program) return program.error();
  auto manifests = agentlib::read_rest((*program)->output(), rendered_size_max);
  if (!manifests) return Error{Errc::too_large, "the output of Kustomize exceeds 256 MiB"};
  if (auto ended = (*program)->finish(); !ended) return std::move(ended).error();
  return *std::move(manifests);
}

}  // namespace

void enable_kustomize(ImportRequest& request) {
  // A directory in PATH that cannot be searched would make the start fail with another error.
  if (!agentlib::has_program("kustomize") && !agentlib::has_program("kubectl")) return;
  std::map<std::string, std::string> folders;
  for (const ImportFile& file : request.files) {
    if (has_kustomization_name(file.name)) folders[file.name] = file.directory;
  }
  request.kustomize =
      [folders, environment = request.environment](const std::string& file) -> Result<std::string> {
    if (!folders.contains(file)) return Error{Errc::unsupported, file + " is not on this machine"};
    return run_kustomize(folders.at(file), environment);
  };
}

}  // namespace cluster::importing::kubernetes
