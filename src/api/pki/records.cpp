#include "api/pki/records.hpp"

#include <chrono>

namespace cluster::pki {

std::string describe(const IdentityInfo& identity) {
  return std::string(word_of(identity.kind)) + " " + identity.name + " (identity " + identity.id +
         ")";
}

std::string problem_of_settings(const AuthoritySettings& settings) {
  const auto is_within = [](Duration value, Duration least, Duration most) {
    return value == Duration() || (value >= least && value <= most);
  };
  if (!is_within(settings.certificate_lifetime, std::chrono::seconds(4), std::chrono::years(5))) {
    return "the lifetime of certificates must be from 4 seconds to 5 years";
  }
  if (!is_within(settings.renewal_grace, std::chrono::seconds(1), std::chrono::years(10))) {
    return "the grace period for renewals must be from 1 second to 10 years";
  }
  return {};
}

}  // namespace cluster::pki
