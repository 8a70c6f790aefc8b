#include "master/authority/secrets_keys.hpp"

#include <set>

#include "master/authority/documents.hpp"

namespace cluster::operators {

std::vector<std::string> secrets_keys_of(const ClusterState& state) {
  std::set<std::string> keys;
  for (const auto& [name, secret] : state.secrets()) keys.insert(secret.value.key);
  for (const pki::SealedKey& sealed : pki::signing_keys_of(state)) keys.insert(sealed.key);
  return {keys.begin(), keys.end()};
}

}  // namespace cluster::operators
