#include "api/jobfile/job_id.hpp"

#include <fmt/format.h>

#include <string>

#include "base/bytes/sha256.hpp"
#include "base/random.hpp"
#include "cluster/project_names.hpp"

namespace cluster::jobfile {
namespace {

std::string id_prefix(std::string_view name, std::string_view project) {
  if (!project.empty()) name = unqualified_name(name);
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
  return qualified_name(project, id.empty() ? "job" : id);
}

}  // namespace

JobId new_job_id(std::string_view name, std::string_view project) {
  return JobId(fmt::format("{}-{:08x}", id_prefix(name, project), system_random() >> 32));
}

JobId derived_job_id(std::string_view name, std::string_view seed, std::string_view project) {
  return JobId(fmt::format("{}-{:.16}", id_prefix(name, project), sha256_hex(seed)));
}

}  // namespace cluster::jobfile
