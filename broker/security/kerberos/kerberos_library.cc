#include "broker/security/kerberos/kerberos_library.h"

#include <dlfcn.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <system_error>

#include "broker/config/environment.h"
#include "broker/config/excerpt.h"

namespace braid::broker {
namespace {

/// Kafka takes the path of krb5.conf from a JVM option, and the library takes it only from the environment.
std::string adopt_java_krb5_conf() {
  const char* const options = std::getenv("KAFKA_OPTS");
  if (options == nullptr || std::getenv("KRB5_CONFIG") != nullptr) return {};
  const SystemProperties properties = parse_system_properties(options);
  const auto path = properties.find("java.security.krb5.conf");
  if (path == properties.end()) return {};
  if (::access(path->second.c_str(), R_OK) == 0 && ::setenv("KRB5_CONFIG", path->second.c_str(), 0) == 0) return {};
  const std::string cause = std::generic_category().message(errno);
  return "cannot read java.security.krb5.conf=" + excerpt(path->second) + " of KAFKA_OPTS: " + cause;
}

void* open_gssapi_library(std::string& problem) {
  void* const handle = ::dlopen("libgssapi_krb5.so.2", RTLD_NOW | RTLD_LOCAL);
  if (handle == nullptr)
    problem = std::string("Kerberos needs MIT's libraries, which Debian has in libgssapi-krb5-2: ") + ::dlerror();
  return handle;
}

}  // namespace

KerberosLibrary::KerberosLibrary() : problem_(adopt_java_krb5_conf()), handle_(open_gssapi_library(problem_)) {}

KerberosLibrary::Symbol KerberosLibrary::find(const char* name) {
  void* const address = handle_ == nullptr ? nullptr : ::dlsym(handle_, name);
  if (address == nullptr && problem_.empty())
    problem_ = std::string("libgssapi_krb5.so.2 is too old: it lacks ").append(name);
  return {address};
}

const KerberosLibrary& KerberosLibrary::instance() {
  // It is never destroyed, because a thread may still wait for the KDC when the process ends.
  static const KerberosLibrary* const library = new KerberosLibrary();
  return *library;
}

Outcome<Krb5Context> Krb5Context::open() {
  if (!krb5().problem().empty()) return Failure{krb5().problem()};
  krb5_context created = nullptr;
  const krb5_error_code code = krb5().init_context(&created);
  Krb5Context context(created);
  TRY_DO(context.require(code, "cannot read krb5.conf"));
  return context;
}

Outcome<> Krb5Context::require(krb5_error_code code, std::string_view what) const {
  if (code == 0) return {};
  const auto text = own(krb5().get_error_message(get(), code), krb5().free_error_message);
  return Failure{std::string(what).append(": ").append(excerpt(text.get()))};
}

Outcome<Krb5Handle<krb5_principal>> Krb5Context::parse(const std::string& name) const {
  krb5_principal parsed = nullptr;
  TRY_DO(require(krb5().parse_name(get(), name.c_str(), &parsed), "invalid principal " + excerpt(name)));
  return own(parsed, krb5().free_principal);
}

std::string Krb5Context::name_of(krb5_const_principal principal) const {
  char* name = nullptr;
  if (krb5().unparse_name(get(), principal, &name) != 0) return {};
  return own(name, krb5().free_unparsed_name).get();
}

std::string Krb5Context::default_realm() const {
  char* realm = nullptr;
  if (krb5().get_default_realm(get(), &realm) != 0) return {};
  return own(realm, krb5().free_default_realm).get();
}

std::string Krb5Context::keytab_name(const std::string& path) const {
  if (!path.empty()) return "FILE:" + path;
  std::array<char, MAX_KEYTAB_NAME_LEN> name{};
  return krb5().kt_default_name(get(), name.data(), MAX_KEYTAB_NAME_LEN) == 0 ? name.data() : "";
}

Outcome<Krb5Handle<krb5_keytab>> Krb5Context::resolve_keytab(const std::string& name) const {
  krb5_keytab resolved = nullptr;
  TRY_DO(require(krb5().kt_resolve(get(), name.c_str(), &resolved), "cannot use the keytab " + excerpt(name)));
  return own(resolved, krb5().kt_close);
}

}  // namespace braid::broker
