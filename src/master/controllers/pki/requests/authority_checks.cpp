#include "master/controllers/pki/requests/authority_checks.hpp"

#include <algorithm>

#include "api/pki/holder/holder.hpp"
#include "api/wire/identity_messages.hpp"
#include "runtime/net/tls/signing.hpp"

namespace cluster::operators {
namespace {

// With other CAs, the first renewals would split the cluster.
Result<void> check_import(runtime::Host& host, const wire::ImportAuthorityRequest& request) {
  const auto source = host.transport().certificate_source();
  if (!source)
    return Error{
        Errc::unsupported,
        "this cluster uses plain text; start all masters and agents with certificates first"};
  const auto own = source->certificates();
  if (!own) return own.error();
  if (std::ranges::is_permutation(net::split_certificates((*own)->authorities),
                                  net::split_certificates(request.certificates)))
    return {};
  return Error{Errc::invalid_argument,
               "the certificates must be exactly the CAs that the cluster trusts: those in the "
               "leading master's ca.pem"};
}

}  // namespace

Result<void> check_own_certificates(runtime::Host& host, const wire::AdminBody& request) {
  if (const auto* body = request.get_if<wire::ImportAuthorityRequest>())
    return check_import(host, *body);
  if (!request.is<wire::GetAuthority, wire::ChangeAuthorityRequest>()) return {};
  const auto holder = pki::Holder::of(host);
  // Clients repeat a request after this error.
  if (holder && holder->state()->is_founding) return wire::old_format_error();
  return {};
}

}  // namespace cluster::operators
