"""How a broker says that it lacks a feature. Any other error of an API that it lists is a failure."""

from braid_compat.checks.context import Context, NotSupported, SwitchedOff, errors_in
from braid_compat.protocol.codec import Fields


def offered(context: Context, response: Fields, *refusals: str) -> Fields:
    """Raises NotSupported if the response has UNSUPPORTED_VERSION or one of `refusals`. Only a feature's first request may be read this way."""
    if absent := set(errors_in(response)) & {"UNSUPPORTED_VERSION", *refusals}:
        raise (SwitchedOff if absent == {"SECURITY_DISABLED"} else NotSupported)(f"{context.last.api} gets {min(absent)}")
    return response


def require_level(context: Context, feature: str) -> None:
    if context.cluster.features.get(feature) == 0:
        raise SwitchedOff(f"{feature} is 0")
