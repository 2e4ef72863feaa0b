#include "broker/security/kerberos/kerberos_acceptor.h"

#include <utility>

#include "broker/security/kerberos/kerberos_library.h"

namespace braid::broker {

Outcome<std::string> KerberosAcceptor::default_realm(std::string_view principal) {
  TRY(const Krb5Context context, Krb5Context::open());
  std::string realm = context.default_realm();
  if (realm.empty()) realm = principal.substr(principal.rfind('@') + 1);
  return realm;
}

Outcome<KerberosAcceptor::Login> KerberosAcceptor::accept(GssContext& context, std::string_view token) const {
  TRY(GssContext::Accepted accepted, context.accept(keys, token));
  TRY(std::string user, rules.user_name(accepted.client));
  return Login{std::move(user), std::move(accepted.reply)};
}

}  // namespace braid::broker
