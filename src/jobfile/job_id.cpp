#include "jobfile/job_id.hpp"

#include <fmt/format.h>

#include <string>

#include "base/bytes/sha256.hpp"
#include "base/random.hpp"

namespace cluster::jobfile {
namespace {

std::string id_prefix(std::string_view name) {
  std::string id;
  for (char c : name.substr(0, 100)) {
    bool is_plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
    if (is_plain || c == '.' || c == '_' || c == '-') {
      id += c;
    } else if (!id.empty() && id.back() != '-') {
      id += '-';
    }
  }
  while (id.ends_with('-')) id.pop_back();
  return id.empty() ? "job" : id;
}

}  // namespace

JobId new_job_id(std::string_view name) {
  return JobId(fmt::format("{}-{:08x}", id_prefix(name), system_random() >> 32));
}

JobId derived_job_id(std::string_view name, std::string_view seed) {
  return JobId(fmt::format("{}-{:.16}", id_prefix(name), sha256_hex(seed)));
}

}  // namespace cluster::jobfile
