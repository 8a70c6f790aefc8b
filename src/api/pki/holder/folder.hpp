// The files in DIRECTORY/pki. Each is replaced atomically and durably, and only its owner can
// read it. The directory is enrolled once identity.json exists.
#pragma once

#include <string>

#include "api/pki/holder/state.hpp"

namespace cluster::pki {

inline constexpr const char* key_file = "key.pem";
inline constexpr const char* secrets_file = "secrets.key";
inline constexpr const char* state_file = "identity.json";

class Folder {
 public:
  explicit Folder(const std::string& directory);

  const std::string& path() const { return path_; }
  std::string path_of(const char* name) const { return path_ + "/" + name; }
  bool has(const char* name) const;

  Result<void> create() const;
  Result<std::string> read(const char* name) const;
  Result<void> write(const char* name, const std::string& content) const;
  Result<HolderState> load() const;
  Result<void> save(const HolderState&) const;

 private:
  std::string path_;
};

}  // namespace cluster::pki
