// The certificates of an ingress: the files *.pem of a directory, each with a certificate, its
// chain and its key.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/result.hpp"

namespace cluster::proxy {

class SiteCertificates {
 public:
  explicit SiteCertificates(std::string directory) : directory_(std::move(directory)) {}

  // Reads the files again. One that became unusable keeps its last good text. Returns what is
  // wrong, by the files' names.
  std::map<std::string, std::string> refresh();

  bool empty() const { return files_.empty(); }
  std::vector<std::string> hosts() const;  // "*.example.org"
  std::string version() const;             // Changes with the certificates.
  // Replaces all files of this directory, which only HAProxy reads, by these certificates.
  Result<void> write(const std::string& directory) const;

 private:
  struct File {
    std::string text;
    std::vector<std::string> hosts;
  };
  const std::string directory_;
  std::map<std::string, File> files_;
};

}  // namespace cluster::proxy
