// link: cluster::pki
// runs: 1500
// No join token, request or greeting crashes its reader, and none is admitted without a secret.
#include <cstddef>
#include <cstdint>
#include <string>

#include "api/pki/holder/state.hpp"
#include "api/pki/token.hpp"
#include "base/check.hpp"
#include "master/controllers/pki/authority/admission.hpp"

namespace cluster::pki {
namespace {

void read_enrollment_input(const std::string& text) {
  if (const auto token = decode_token(text)) {
    CLUSTER_CHECK(*decode_token(encode_token(*token)) == *token, "a token can be written again");
  }
  if (const auto request = decode_record<Request>(text); request && request->verb >= Verb::join) {
    ClusterState state;
    state.apply(Position(1), documents::authority.write({}, {.roots = {Root()}}, 0));
    CLUSTER_CHECK(documents::authority.find(state).get() != nullptr, "the cluster has a CA");
    const auto next = admit(state, {}, {.request = *request, .key = "key"});
    CLUSTER_CHECK(std::holds_alternative<Error>(next), "a stranger changes nothing");
  }
  if (const auto hello = decode_record<Response>(text)) {
    CLUSTER_CHECK(!verify_for_token({{}, text, *hello}, std::string(64, '0'), {}),
                  "no CA has this fingerprint");
  }
  if (const auto state = decode_record<HolderState>(text)) {
    CLUSTER_CHECK(state->masters().size() <= text.size(), "addresses come from the file");
  }
}

}  // namespace
}  // namespace cluster::pki

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace cluster::pki;
  const std::string input(reinterpret_cast<const char*>(data), size);
  read_enrollment_input(input);
  if (size < 2) return 0;
  // Random bytes rarely pass the first check, so they also change valid texts.
  static const std::string samples[] = {
      encode_token({{}, std::string(64, '1'), std::string(32, '2'), {{"host", 1}}}),
      encode_record(Request{
          .verb = Verb::join, .secret = "22", .endpoint = "host:1", .hosts = {"a"}, .step = 1}),
      encode_record(Response{
          .roots = {{"-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n", "AA"}}})};
  for (std::string text : samples) {
    read_enrollment_input(
        text.replace(data[0] % text.size(), data[1] % 4U, input.substr(2, data[1] / 32U)));
  }
  return 0;
}
