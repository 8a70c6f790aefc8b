// Reads the values of TOML files, and says where one is wrong.
//
// The parser takes seconds to compile, so only job_file.cpp and toml_reader.cpp include this.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#define TOML_EXCEPTIONS 0
#define TOML_ENABLE_WINDOWS_COMPAT 0
// The parser asserts that a key follows '['. If none does, as in "[?]", it reports the error a line
// later anyway.
#define TOML_ASSERT(expr) static_cast<void>(0)
// A namespace of its own lets programs link another version of toml++.
#define toml cluster_toml
#include <toml++/toml.h>
#undef toml

#include "cluster/resources.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::jobfile {

namespace toml = cluster_toml;

nlohmann::json json_of_toml(const toml::node&);

// Returns the value that `text` names at its beginning, as in "checks[0].interval: ...", or the
// innermost table or list around it.
const toml::node& value_at(const toml::node&, std::string_view text);

// The keys of a JSON file, one for each line of the TOML that was made from it.
using JsonKeys = std::vector<std::string>;

// Keeps the first error. What is read after that does not matter.
class TomlReader {
 public:
  // With `json_keys`, errors name a key instead of a line and a column.
  explicit TomlReader(std::string_view file_name, std::optional<JsonKeys> json_keys = {})
      : file_name_(file_name), json_keys_(std::move(json_keys)) {}

  Error error_at(const toml::source_position&, std::string_view what) const;

 protected:
  void refuse(const toml::node& node, std::string_view what) {
    refuse_at(node.source().begin, what);
  }
  void refuse_at(const toml::source_position& at, std::string_view what) {
    if (!error_) error_ = error_at(at, what);
  }
  std::optional<Error>& error() { return error_; }

  std::string text(const toml::table&, const char* key, std::string otherwise = {});
  std::vector<std::string> texts(const toml::table&, const char* key);
  // Reads a number, with or without quotes. An amount of memory or disk space may have a unit.
  static Result<Scalar> amount(const toml::node&, bool is_space);
  // Reads a number from 1 on. A missing key gives 1, and 3, 3.0 and "3" are equal.
  std::uint32_t number(const toml::table&, const char* key, std::uint32_t most);
  Duration duration(const toml::table&, const char* key, Duration otherwise);
  const toml::array* tables(const toml::table&, const char* key);  // Null if it is missing.

 private:
  const std::string file_name_;
  const std::optional<JsonKeys> json_keys_;
  std::optional<Error> error_;
};

}  // namespace cluster::jobfile
