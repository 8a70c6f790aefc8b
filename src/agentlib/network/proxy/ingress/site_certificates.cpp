#include "agentlib/network/proxy/ingress/site_certificates.hpp"

#include <cstring>
#include <filesystem>
#include <functional>
#include <utility>

#include "base/files/whole_file.hpp"
#include "runtime/net/tls/certificates.hpp"

namespace cluster::proxy {

std::map<std::string, std::string> SiteCertificates::refresh() {
  std::map<std::string, std::string> problems;
  if (directory_.empty()) return problems;
  std::map<std::string, File> found;
  std::error_code error;
  std::filesystem::directory_iterator entry(directory_, error);
  for (; !error && entry != std::filesystem::directory_iterator(); entry.increment(error)) {
    const std::string path = entry->path().string();
    if (entry->path().extension() != ".pem") continue;
    const auto text = agentlib::read_file(path);
    const auto good =
        text ? net::check_certificates({.chain = *text, .key = *text, .authorities = *text})
             : Result<void>(Error{Errc::storage, "it cannot be read"});
    if (good) {
      const auto facts = net::describe_certificate(*text);
      found[path] = {.text = *text, .hosts = facts ? facts->names : std::vector<std::string>()};
      continue;
    }
    problems[path] = good.error().context;
    if (const auto last = files_.find(path); last != files_.end()) found.insert(*last);
  }
  if (error) {
    problems[directory_] = error.message();
  } else {
    files_ = std::move(found);
  }
  return problems;
}

std::vector<std::string> SiteCertificates::hosts() const {
  std::vector<std::string> hosts;
  for (const auto& [path, file] : files_) {
    hosts.insert(hosts.end(), file.hosts.begin(), file.hosts.end());
  }
  return hosts;
}

std::string SiteCertificates::version() const {
  std::size_t version = 0;
  for (const auto& [path, file] : files_) {
    version = version * 31 + std::hash<std::string>()(file.text);
  }
  return std::to_string(version);
}

Result<void> SiteCertificates::write(const std::string& directory) const {
  std::error_code error;
  std::filesystem::remove_all(directory, error);
  if (!error) std::filesystem::create_directory(directory, error);
  if (!error) {
    std::filesystem::permissions(directory, std::filesystem::perms::owner_all, error);
  }
  if (error) return Error{Errc::storage, "cannot write " + directory + ": " + error.message()};
  for (const auto& [path, file] : files_) {
    // HAProxy shows the first one to clients that name no known host.
    const std::string name = std::filesystem::path(path).filename().string();
    if (const int failed = agentlib::write_file(directory, name, file.text, {})) {
      return Error{Errc::storage, "cannot write " + directory + ": " + std::strerror(failed)};
    }
  }
  return {};
}

}  // namespace cluster::proxy
