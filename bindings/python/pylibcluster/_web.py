"""The options of a node's web UI."""
from __future__ import annotations

from dataclasses import asdict, dataclass, field
from typing import Any

from pylibcluster._library import Arguments
from pylibcluster._options import show_fields


@dataclass(frozen=True, slots=True)
class OidcProvider:
    """A provider of OpenID Connect, with which people log in."""
    issuer: str
    client_id: str
    client_secret: str | None = field(default=None, repr=False)
    scopes: str | None = None  # "openid email". None: the usual ones that the provider lists.
    name_claim: str = "email"
    groups_claim: str = "groups"
    callback: str | None = None  # None: at the address that the browser used.
    authorities: str | None = None  # A PEM file. None: those that the system trusts.
    trusts_email: bool = False  # Accepts an address that comes without the claim `email_verified`.
    local_users: str | None = None  # Local users whose names logins may have: "alice bob", or "*" for all.


@dataclass(frozen=True, slots=True)
class WebOptions:
    """Settings for serving the web UI, its HTTP API and the metrics for Prometheus."""
    listen: str = "127.0.0.1:5050"  # Port 0 selects a free port; `Node.web_url` returns it.
    advertise: str | None = None  # Where other members redirect to. None: `listen`.
    cluster_name: str | None = None
    #: PEM files for HTTPS: all three or none. Clients need a certificate of these authorities.
    certificate: str | None = None
    key: str | None = None
    authorities: str | None = None
    allows_logins: bool = False  # HTTPS also admits clients with a token or a login instead.
    insecure: bool = False  # Allows plain HTTP on an address that other machines reach.
    oidc: OidcProvider | None = None


def web_options(arguments: Arguments, web: WebOptions | str) -> Any:
    if not isinstance(web, (WebOptions, str)):
        raise TypeError(f'web must be an address such as "127.0.0.1:5050" or WebOptions, not {web!r}')
    values = asdict(WebOptions(web) if isinstance(web, str) else web)
    values |= {f"oidc_{name}": value for name, value in (values.pop("oidc") or {}).items()}
    options = arguments.struct("cluster_web_options")
    for name, value in values.items():
        setattr(options, name, value if isinstance(value, bool) else arguments.chars(value))
    return options


show_fields(globals())
