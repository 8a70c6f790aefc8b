// Secrets: values that operators store for tasks, encrypted by the masters' key.
#include <utility>

#include "base/task/secret_name.hpp"
#include "master/state/apply.hpp"

namespace cluster {
namespace {

constexpr std::size_t sealed_size_max = rules::secret_size_max + 1024;
constexpr std::size_t key_name_size_max = 64;

std::string problem_of_secret(const SecretRecord& secret) {
  if (auto problem = rules::problem_of_secret_name("a secret's name", secret.name);
      !problem.empty()) {
    return problem;
  }
  if (secret.value.key.size() > key_name_size_max) return "the name of its key is too long";
  if (secret.value.data.size() <= sealed_size_max) return "";
  return "a secret has at most " + std::to_string(rules::secret_size_max) + " bytes";
}

}  // namespace

void RegistryApply::on(const SetSecret& command) {
  SecretRecord row = command.secret;
  const auto refuse_it = [&](std::string why) { refuse({.secret = row.name}, std::move(why)); };
  if (std::string problem = problem_of_secret(row); !problem.empty()) {
    return refuse_it(std::move(problem));
  }
  const SecretRecord* known = tables_.secrets.get(row.name);
  if (command.is_resealed) {
    if (known == nullptr || known->revision != row.revision) {
      return refuse_it("the secret has changed meanwhile");
    }
    SealedValue value = std::move(row.value);
    row = *known;
    row.value = std::move(value);
  } else {
    if (known == nullptr && tables_.secrets.size() >= state_.limits_.secrets_max) {
      return refuse_it("there are " + std::to_string(state_.limits_.secrets_max) +
                       " secrets already");
    }
    row.set_by = row.set_by.substr(0, state_.limits_.audit_text_max);
    row.revision = at_.value();
  }
  const std::string name = row.name;
  if (known != nullptr) erase(tables_.secrets, name);
  insert(tables_.secrets, std::move(row));
  events_.push_back(ClusterEvent{.kind = Kind::secret_changed, .secret = name});
}

void RegistryApply::on(const RemoveSecret& command) {
  if (!tables_.secrets.contains(command.name)) {
    return refuse({.secret = command.name}, "no such secret is stored");
  }
  erase(tables_.secrets, command.name);
  events_.push_back(ClusterEvent{.kind = Kind::secret_changed, .secret = command.name});
}

}  // namespace cluster
