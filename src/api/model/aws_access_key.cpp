#include "api/model/aws_access_key.hpp"

#include <cstddef>
#include <utility>

#include "base/text/base64.hpp"

namespace cluster {
namespace {

constexpr std::string_view aws_key_seal_name = "AWS access key";  // No secret can have this name.

}  // namespace

std::string aws_access_key_id(SecretBox* box, std::string_view token) {
  if (box == nullptr) return {};
  const auto sealed = box->seal(aws_key_seal_name, token);
  if (!sealed) return {};
  return std::string(aws_key_prefix) + sealed->key + "_" + to_base64url(sealed->data.view());
}

std::string token_of_aws_key(SecretBox* box, std::string_view key_id) {
  if (box == nullptr || !key_id.starts_with(aws_key_prefix)) return {};
  key_id.remove_prefix(aws_key_prefix.size());
  const std::size_t mark = key_id.find('_');
  auto data = mark == key_id.npos ? std::nullopt : from_base64url(key_id.substr(mark + 1));
  if (!data) return {};
  const auto token = box->open(aws_key_seal_name, {.key = std::string(key_id.substr(0, mark)),
                                                   .data = Bytes(*std::move(data))});
  return token ? std::string(token->view()) : std::string();
}

}  // namespace cluster
