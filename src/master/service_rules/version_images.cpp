#include "master/service_rules/version_images.hpp"

namespace cluster::services {

Result<VersionImages> images_to_deploy(const wire::DeployRequest& request,
                                       const ServiceVersion* running, bool has_same_tasks) {
  constexpr std::size_t problem_size_max = 500;
  VersionImages images;
  if (!request.settings.pin_images) return images;
  images.problem = request.image_problem.substr(0, problem_size_max);
  // The text comes from a registry, and must survive JSON and terminals unchanged.
  for (char& c : images.problem) {
    if (c < ' ' || c > '~') c = ' ';
  }
  for (const std::string& name : unpinned_images(request.job.stages.front().settings, {})) {
    const auto given = request.images.find(name);
    if (given != request.images.end() && !given->second.empty()) {
      if (given->second == digest_unchecked)
        return Error{Errc::failed, images.problem + "; try again, or use --force to accept that"};
      if (!is_digest(given->second) && given->second != digest_varies) {
        return Error{Errc::invalid_argument,
                     "the digest of the image " + name + " must be \"sha256:\" and 64 digits"};
      }
      images.pins.insert(*given);
      continue;
    }
    if (running == nullptr || !running->images.contains(name)) continue;
    // A large archive may never be read in time, and must not keep its first digest for ever.
    if (has_same_tasks || !is_local_image(name)) images.pins[name] = running->images.at(name);
  }
  return images;
}

Result<std::string> agreed_digest(const std::vector<Result<std::string>>& answers) {
  std::string agreed;
  for (const Result<std::string>& answer : answers) {
    if (!answer || !is_digest(*answer)) continue;
    if (!agreed.empty() && agreed != *answer) return std::string(digest_varies);
    agreed = *answer;
  }
  if (!agreed.empty()) return agreed;
  for (const Result<std::string>& answer : answers) {
    if (!answer && answer.error().code == Errc::conflict) return answer.error();
  }
  if (!answers.empty() && !answers.front()) return answers.front().error();
  return Error{Errc::unreachable, "no connected agent can look it up"};
}

}  // namespace cluster::services
