// Invitations with a scope, while masters of two versions run.
#include "api/model/format.hpp"
#include "api/wire/identity_messages.hpp"
#include "master/authority/documents.hpp"
#include "tests/unit/operator/tool_world.hpp"

namespace cluster::operators::test {

TEST_CASE("a scoped invitation is stored", "[operator][invitations]") {
  ToolWorld world;
  world.apply(pki::set_document(world.state, std::string(pki::authority_document), "{}", {}));
  world.apply(SetGrant{{.id = "*", .principal = "*", .rights = {"admin"}}});

  world.ask(wire::AddJoinTokenRequest{.hash = std::string(64, 'a'),
                                      .kind = IdentityKind::user,
                                      .user = "carol",
                                      .rights = {},
                                      .lifetime = 1h,
                                      .scoped_rights = {"developer"},
                                      .project = "shop"});
  world.apply_requests();

  CHECK(world.outcome().value_or(Error()).context == "");
  CHECK(pki::Documents::of(world.state).tokens.size() == 1);
}

}  // namespace cluster::operators::test
