#pragma once

#include <memory>
#include <string_view>

#include "broker/security/sasl/jaas.h"
#include "broker/transport/security_config.h"

/// The options of Krb5LoginModule and the `sasl.kerberos.*` keys. These functions read keytabs, but contact no KDC.
namespace braid::broker {

struct KerberosAcceptor;
class KerberosLogin;

Outcome<std::shared_ptr<const KerberosAcceptor>> load_kerberos_acceptor(const SecurityConfig& config,
                                                                        const JaasOptions& options);

/// Accepts HTTP Negotiate with the rules of `listener`, and with the HTTP/HOST keys in `http.kerberos.keytab` or else
/// in the listener's keytab. Null if that key is not set and the keytab has none. `listener` is null if none has
/// GSSAPI.
Outcome<std::shared_ptr<const KerberosAcceptor>> load_http_acceptor(const Config& config,
                                                                    const KerberosAcceptor* listener);

/// Without a keytab in `options`, it uses the ticket cache. See KerberosLoginSettings for `logs`.
Outcome<std::shared_ptr<KerberosLogin>> load_kerberos_login(const SecurityConfig& config, const JaasOptions& options,
                                                            bool logs);

}  // namespace braid::broker
