// link: cluster::model
// Anybody can send a task's token. Only the text that was signed may pass.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>

#include "api/model/task_token.hpp"

namespace {

using namespace cluster;

// It accepts only its latest signature.
struct OneSignature final : SecretBox {
  Result<SealedValue> seal(std::string_view name, ByteView) override {
    signed_name = name;
    return signature;
  }
  Result<Bytes> open(std::string_view name, const SealedValue& shown) override {
    if (name == signed_name && shown == signature) return Bytes();
    return Error{Errc::corrupt, "forged"};
  }

  const SealedValue signature{.key = "3f9a2c1d", .data = Bytes(std::string(28, 's'))};
  std::string signed_name;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string input(reinterpret_cast<const char*>(data), size);
  OneSignature keys;
  const ClusterUid uid(7);
  const WallTime now(std::chrono::seconds(1000));
  const TaskClaims claims{TaskId(input.substr(0, 300)), now, now + std::chrono::seconds(1)};
  const std::string token = sign_task_token(keys, uid, claims).value();
  if (verify_task_token(keys, uid, token, now).value() != claims ||
      verify_task_token(keys, ClusterUid(8), token, now) ||
      verify_task_token(keys, uid, token, claims.expires_at))
    std::abort();

  std::string changed = token;
  if (size >= 3)
    changed.replace(token.size() - data[0] % token.size(), data[1] % 4, input, 3, data[2] % 24);
  for (const std::string& text : {input, std::string(task_token_prefix) + input, changed}) {
    if (text != token && verify_task_token(keys, uid, text, now)) std::abort();
  }
  return 0;
}
