// Parameters of job files: [parameters] declares them, and {{NAME}} in a text stands for a value
// (docs/reference/jobfile.md).
//
// Texts are replaced after the file was parsed, so no value can add keys to it.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>

#include "cluster/result.hpp"

namespace cluster::jobfile {

using ParameterValues = std::map<std::string, std::string>;  // By the names of the parameters.

class JobParameters {
 public:
  // `declared` is the file's table as JSON; empty: it has none. Errors begin with the place, as in
  // "parameters.date has no value".
  static Result<JobParameters> read(const std::string& declared, const ParameterValues& given);

  // Puts the values into a text. Fails if it names a parameter that the file does not declare.
  Result<void> replace_in(std::string& text);
  // Returns a warning if a value in this line for a shell would run as code, or "".
  std::string warning_for_shell(const std::string& line) const;
  bool is_used(const std::string& name) const { return used_.contains(name); }

  // The variables by which tasks find the values: CLUSTER_PARAM_DATE.
  const std::map<std::string, std::string>& variables() const { return variables_; }

 private:
  ParameterValues values_;
  std::map<std::string, std::string> variables_;
  std::map<std::string, std::string> names_;  // By their variables.
  std::set<std::string> used_;
  std::size_t inserted_ = 0;  // Bytes.
};

}  // namespace cluster::jobfile
