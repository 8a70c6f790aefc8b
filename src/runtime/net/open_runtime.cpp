#include "cluster/open_runtime.hpp"

#include <utility>

#include "runtime/net/tls/certificates.hpp"

namespace cluster {

Result<Runtime> open_runtime(RuntimeOptions options) {
  const auto* tls = std::get_if<Tls>(&options.security);
  if (tls != nullptr && tls->certificates != nullptr) {
    const auto certificates = tls->certificates->certificates();
    if (!certificates) return certificates.error();
    if (auto checked = net::check_certificates(**certificates); !checked) return checked.error();
  }
  return Runtime::threads(std::move(options));
}

}  // namespace cluster
