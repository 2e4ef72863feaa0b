"""The forms that people write, for each parser. A case expects Kafka's result unless it says otherwise."""

import dataclasses
import itertools
import pathlib
import tempfile
from typing import Any

_FOLDER = tempfile.TemporaryDirectory(prefix="braid-conformance-")
FOLDER = pathlib.Path(_FOLDER.name)
_NUMBERS = itertools.count()
ENVIRONMENT = {"SECRET": "s3cret", "OTHER_1": "a$b${env:SECRET}", "EMPTY": ""}  # of both probes
PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule"
SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule"


@dataclasses.dataclass
class Case:
    given: dict[str, Any]
    refusal: str | None = None  # Kafka accepts it, and Braid refuses with this in its message
    own_result: Any = None  # Braid's result, where it differs from Kafka's on purpose

    def refused(self, message: str) -> Case:
        return dataclasses.replace(self, refusal=message)

    def differs(self, value: Any) -> Case:
        return dataclasses.replace(self, own_result=value)


def file_with(content: str | bytes, name: str = "") -> pathlib.Path:
    path = FOLDER / (name or f"file{next(_NUMBERS)}")
    path.write_bytes(content.encode() if isinstance(content, str) else content)
    return path


def properties(content: str | bytes) -> Case:
    return Case({"kind": "properties", "file": str(file_with(content)), "content": repr(content)})


def setting(key: str, settings: dict[str, str], variables: dict[str, str] | None = None, listener: str = "OUTER") -> Case:
    return Case({"kind": "setting", "key": key, "listener": listener, "settings": settings, "variables": variables or {}})


def login(settings: dict[str, str], variables: dict[str, str], mechanism: str = "PLAIN") -> Case:
    return Case({"kind": "login", "listener": "OUTER", "mechanism": mechanism, "settings": settings, "variables": variables})


JAAS_KEY = "listener.name.outer.plain.sasl.jaas.config"


def jaas(text: str) -> Case:
    return login({JAAS_KEY: text}, {})


def jaas_file(content: str | bytes, options: str = "", settings: dict[str, str] | None = None, mechanism: str = "PLAIN") -> Case:
    case = login(settings or {}, {"KAFKA_OPTS": f"-Djava.security.auth.login.config={file_with(content)} {options}"}, mechanism)
    case.given["content"] = repr(content)
    return case


def section(options: str, name: str = "KafkaServer") -> str:
    return f"{name} {{\n  {PLAIN} required\n  {options};\n}};\n"


PROPERTIES = [properties(text) for text in (
    "a=1\nb = 2\nc:3\nd 4\ne\nf=\n", "a=1\r\nb=2\r\n", "a=1\rb=2\r", "  a\t=\t1  \n\f b:=2\nc = = 3", "# a=1\n! b=2\n  # c=3\nd=4 # no comment",
    "a=1,\\\n   2,\\\n\t3", "a=1\\\r\n  2\r\n", "a=1\\\n\nb=2", "a=1\\\n# 2\nb=3", "# a\\\nb=2", "a=1\\ \nb=2", "a=1\\\\\nb=2", "a=1\\\\\\\nb=2", "a=1\\",
    r"a=C:\\data\kafka\new", r"a=PLAINTEXT\://host\:9092", r"a\ b\=c\:d=1", r"a=\u00e4\u20AC\uD83D\uDE00", r"a=\u00g0", r"a=\u12", "a=\"1\"\nb='2'",
    "a=1\na=2\nA=3", "=1", "", "a\\\n  b=1", "\\\n\na=1", "\\\n# a=1\nb=2", "export a=1", "a==1", "[section]\na=1", b"a=M\xfcller", "a=\\ 1\\ ",
    f'sasl.jaas.config={PLAIN} required \\\n  user_a="x\\\\"y" \\\n  user_b="z";', "k=-----BEGIN X-----\\n\\\n  AAAA\\n\\\n  -----END X-----",
)] + [
    properties("a=Müller").differs({"a": "Müller"}),
    properties("\ufeffa=1").differs({"a": "1"}),
    properties("a=1".encode("utf-16")).refused("UTF-16"),
    properties("k=-----BEGIN X-----\nAAAA\n-----END X-----").refused("must end with a backslash"),
    properties(r"a=\u0000").refused("invalid \\u escape"),
]

JAAS_STRINGS = [jaas(f"{PLAIN} {rest}") for rest in (
    'required username="admin" password="admin-secret" user_admin="admin-secret";', "required user_a='x' user_b='y\"z';", "REQUIRED user_a=x;",
    'Sufficient user_a = "x" ;', 'optional\n\tuser_a="x"\r\n\tuser_b="y"\n;', "requisite;", 'required user_a="x" user_a="y";', 'required user_a="";',
    "required user_a=x-1.y_$z;", "required user_a={x};",
    r'required user_a="a\"b\\c\n\t\101\7\400\q\u0041";', 'required user_a="a;b=c//d/*e*/";', 'required "user_a b"="x y";', 'required user_ä="pä€😀" user_b=ä€;',
    'required /* user_a="x" */ user_b="y";', 'required // user_a="x"\n user_b="y";', 'required // user_a="x"\r user_b="y";', 'required user_a="x"; // note',
    'required user_a="x"user_b="y";', 'required user_a="$x" user_b="a${" user_c="}b";', 'required user_a="x";;', 'required user_a="x"',
    'required user_a="x", user_b="y";', "required user_a;", "required user_a=;", 'needed user_a="x";', 'user_a="x";', "required user_a=a/b;",
    "required user_a=YQ==;",
    'required user_a=“x”;', f'required user_a="x"; {PLAIN} required user_b="y";', r'required user_a="$\{x}";',
)] + [
    jaas(f"{PLAIN} required user_a=007 user_b@c=p#s\\!;").differs({"user_a": "007", "user_b@c": "p#s\\!"}),  # Kafka needs quotes here
    jaas(f'"{PLAIN}" "required" user_a="x";'),
    jaas(f'KafkaServer {{ {PLAIN} required user_a="x"; }};'),
    jaas(f'{SCRAM} required user_a="x";'),
    jaas(f'{PLAIN} required user_a="x\n user_b="y";').refused("a closing quote"),
    jaas(f'{PLAIN} required user_a="x\r user_b=y;').refused("a closing quote"),
    jaas(f'{PLAIN} required user_a=x/y\n;').refused("invalid JAAS syntax"),
    jaas('com.example.LdapModule required user_a="x";').refused("the login module must be"),
    jaas(f'{PLAIN} required user_a="${{ADMIN_PASSWORD}}";').refused("placeholder"),
    jaas(f'{PLAIN} required user_a="${{env:SECRET}}";').refused("placeholder"),
    jaas(f'{PLAIN} required user_a="${{{{ secrets.ADMIN }}}}";').refused("placeholder"),
]

_A, _B = section('user_a="x"'), section('user_b="y"', "outer.KafkaServer")
_PLACEHOLDER = section('user_admin="${admin.password}"')
_INLINE = f'{PLAIN} required user_inline="z";'
JAAS_FILES = [jaas_file(text) for text in (
    _A, _A + _B, _B + _A, _B, _A.replace("\n", "\r\n"), _A.replace("\n", " "), "// note\r" + _A.replace("\n", "\r"), "/* note\n */" + _A + "// end",
    section('user_a="x"', "KafkaClient"), section('user_c="z"', "inner.KafkaServer") + _A, "outer.KafkaServer {};\n" + _A, "KafkaServer {};", "", _A + _A,
    'Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="z"; };\n' + _A, _A.replace("};", "}"), _A.replace('";', '"'),
    "# note\n" + _A,
    f'KafkaServer {{ {PLAIN} required user_a="x"; {PLAIN} optional user_a="y" user_b="z"; }};', _A.replace("KafkaServer", '"KafkaServer"'),
    f'KafkaServer {{ {SCRAM} required username="s" user_s="t"; {PLAIN} required user_a="x"; }};', section("user_a=x-1.y_$z*"), section('user_ä="pä€"'),
    section(r'user_a="a\"b\\c\101" user_b=""'), section('user_a="a${b" user_b="$x"'), section('user_a="a${/}b"'), _PLACEHOLDER,
    section('user_a="${env:SECRET}"'),
    section('user_a="${}"'), b"// M\xfcller\n" + _A.encode(), "\ufeffClient {};\n" + _A, _A.encode("utf-16"),
)] + [jaas_file(_PLACEHOLDER, options) for options in (
    "-Dadmin.password=secret", "-Xmx1g\t-Dadmin.password=old\n-Dadmin.password=a=b", '-Dadmin.password="quoted"', "-Dadmin.password='two words'",
    "-Dadmin.password=",
    "-Dadmin.password", "-Dadmin.password=${other} -Dother=1", r"-Dadmin.password=a\nb", "-DADMIN.PASSWORD=secret", "-Dx=-Dadmin.password=secret",
)] + [jaas_file(_A, settings=settings) for settings in (
    {"sasl.jaas.config": _INLINE}, {"listener.name.outer.sasl.jaas.config": _INLINE}, {"plain.sasl.jaas.config": _INLINE}, {JAAS_KEY: _INLINE},
    {"listener.name.inner.plain.sasl.jaas.config": _INLINE}, {"listener.name.outer.scram-sha-256.sasl.jaas.config": _INLINE},
)] + [login({}, {"KAFKA_OPTS": options}) for options in (
    f"-Djava.security.auth.login.config={file_with(_B)} -Djava.security.auth.login.config={file_with(_A)}",
    f"-Djava.security.auth.login.config=={file_with(_A)}", f"-Djava.security.auth.login.config=file:{file_with(_A)}",
    f"-Djava.security.auth.login.config={file_with(_A, 'a b.conf').as_uri()}", f"-Djava.security.auth.login.config={FOLDER}/missing",
    f"-Dconf={FOLDER} -Djava.security.auth.login.config=${{conf}}/{file_with(_A).name}",
)] + [
    jaas_file(section('user_a="<${a}${b}>" "${a}"="x"'), "-Da=1 -Db="),
    jaas_file(f'KafkaServer {{ {PLAIN} required user_a="x"; {SCRAM} required username="s"; }};', mechanism="SCRAM-SHA-512"),
    jaas_file(section('user_a="${{ secrets.A }}"')).refused("placeholder"),
    jaas_file(section('user_a="${user.name}"')).refused("placeholder"),
    jaas_file(section('user_a="M\xfcller"').encode("latin-1")).refused("UTF-8"),
    jaas_file(_B.replace("outer", "OUTER") + _A).refused("Kafka would ignore the section"),
    jaas_file("\ufeff" + _B + _A).refused("Kafka would ignore the section"),
    jaas_file(f'KafkaServer {{ com.sun.security.auth.module.Krb5LoginModule required; {PLAIN} required user_a="x"; }};'),
    jaas_file(f'KafkaServer {{ com.sun.security.auth.module.UnixLoginModule required; {PLAIN} required user_a="x"; }};').refused("the login module must be"),
    # Kafka refuses to start with these.
    jaas_file(section("user_a=123 user_b='y'")).differs({"user_a": "123", "user_b": "y"}),
    jaas_file("\ufeff" + _A).differs({"user_a": "x"}),
    jaas_file(_B.replace("outer", "OUTER")).differs({"user_b": "y"}),
    jaas_file(_B.replace("outer", "inner"), settings={"sasl.jaas.config": _INLINE}).differs({"user_inline": "z"}),
    login({"sasl.jaas.config": _INLINE}, {}).differs({"user_inline": "z"}),
]

_PROVIDERS = {"config.providers": "file,dir,env"} | {f"config.providers.{name}.class": f"org.apache.kafka.common.config.provider.{kind}ConfigProvider"
                                                      for name, kind in (("file", "File"), ("dir", "Directory"), ("env", "EnvVar"))}
_SECRETS = file_with("a=old\na = new\nb:c=1\nutf=pä\nlong=x\\\n  y\nempty=\nnested=${env:SECRET}\nk\\:1=colon\n")
_WHOLE, _LINE = file_with("wh ole"), file_with("line\n")


def provided(value: str, key: str = "ssl.key.password", **parameters: str) -> Case:
    return setting(key, _PROVIDERS | {key: value} | {f"config.providers.{name.replace('_', '.')}": each for name, each in parameters.items()})


PROVIDERS = [provided(value) for value in (
    "${env:SECRET}", "a${env:SECRET}b${env:SECRET}", "${env::SECRET}", "${env:OTHER_1}", "${env:EMPTY}", "$${env:SECRET}}", "${env:SECRET", "$env:SECRET",
    "${env:SECRET:-default}", "a${1}b${", f"${{dir:{FOLDER}:{_WHOLE.name}}}", f"${{dir:{FOLDER}/:{_LINE.name}}}", f"${{file:{FOLDER}/missing:a}}",
    *(f"${{file:{_SECRETS}:{key}}}" for key in ("a", "b", "utf", "long", "empty", "nested", "k:1")),
)] + [provided(value, "ssl.keystore.location") for value in ("${other:x}/${env:SECRET}", "${${env:SECRET}}", "${env}${env:SECRET}", "${ env:SECRET}")] + [
    provided("${env:SECRET}", env_param_allowlist_pattern=pattern) for pattern in ("SEC.*", r"^\p{Upper}+$", "(?i)secret", "[A-Z&&[^X]]+", "(", r"\QSECRET\E|x")
] + [
    provided("${env:SECRET}", env_param_allowlist_pattern=pattern).refused("allowlist.pattern")
    for pattern in ("SEC", "", "[A-Z&&[^S]].*", "[[:upper:]]+", "(?!X).*")
] + [
    provided(f"${{file:{_SECRETS}:a}}", file_param_allowed_paths=f"{FOLDER}"),
    provided(f"${{file:{_SECRETS}:a}}", file_param_allowed_paths=""),
    provided(f"${{file:{_SECRETS}:a}}", file_param_allowed_paths=f"{_WHOLE}").refused("allowed.paths"),
    provided(f"${{file:{_SECRETS}:missing}}").refused("has no key"),
    # After a blank in the list, Kafka finds no provider and keeps the placeholder.
    setting("ssl.key.password", _PROVIDERS | {"config.providers": "file, env", "ssl.key.password": "${env:SECRET}"}).differs("s3cret"),
    provided("${env:MISSING}").refused("is not set"),
    provided(f"<${{dir:{FOLDER}:{_LINE.name}}}>").differs("<line>"),
    *(provided(value).refused("placeholder")
      for value in ("${vault:secret/kafka:password}", "${SECRET}", "${ENV:SECRET}", "${ env:SECRET }", "${1${env:SECRET}}")),
]

_AUTH = "ssl.client.auth"
PREFIXES = [setting(_AUTH, settings) for settings in (
    {}, {_AUTH: "required"}, {_AUTH: " requested "}, {f"listener.name.outer.{_AUTH}": "required"}, {_AUTH: "required", f"listener.name.outer.{_AUTH}": "none"},
    {_AUTH: "required", f"listener.name.inner.{_AUTH}": "none"}, {f"listener.name.outer.{_AUTH}": "sometimes"}, {f"listener.name.outer2.{_AUTH}": "required"},
    {f"listener.name.OUTER.{_AUTH}": "none", f"listener.name.outer.{_AUTH}": "required"}, {_AUTH: "required", f"listener.name.outer.plain.{_AUTH}": "none"},
    {_AUTH: "required", f"outer.{_AUTH}": "none"}, {_AUTH: "required", "listener.name.outer.SSL.CLIENT.AUTH": "none"},
)] + [
    setting(_AUTH, {f"listener.name.OUTER.{_AUTH}": "none"}, {"KAFKA_LISTENER_NAME_OUTER_SSL_CLIENT_AUTH": "required"}),
    setting(_AUTH, {}, {"KAFKA_LISTENER_NAME_SASL__SSL_SSL_CLIENT_AUTH": "required"}, "SASL_SSL"),
    setting(_AUTH, {}, {"KAFKA_LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH": "required"}, "SASL_SSL"),
    setting(_AUTH, {}, {"KAFKA_LISTENER_NAME_TLS___9093_SSL_CLIENT_AUTH": "required"}, "TLS-9093"),
    setting(_AUTH, {f"listener.name.eu.west.1.{_AUTH}": "required"}, listener="EU.WEST.1"),
    setting("ssl.key.password", {"ssl.key.password": "a", "listener.name.outer.ssl.key.password": ""}),
    setting("ssl.principal.mapping.rules", {"listener.name.outer.ssl.principal.mapping.rules": "RULE:a/b/,DEFAULT"}),
    setting("sasl.enabled.mechanisms", {"sasl.enabled.mechanisms": "PLAIN", "listener.name.outer.sasl.enabled.mechanisms": "SCRAM-SHA-256,PLAIN"}),
    login({"listener.name.outer.scram-sha-512.sasl.jaas.config": f"{SCRAM} required username=a;", JAAS_KEY: _INLINE}, {}, "SCRAM-SHA-512"),
    login({}, {"KAFKA_LISTENER_NAME_OUTER_SCRAM___SHA___512_SASL_JAAS_CONFIG": f"{SCRAM} required username=a;"}, "SCRAM-SHA-512"),
    login({}, {"KAFKA_LISTENER_NAME_OUTER_SCRAM-SHA-512_SASL_JAAS_CONFIG": f"{SCRAM} required username=a;"}, "SCRAM-SHA-512"),
    setting(_AUTH, {f"listener.name.OUTER.{_AUTH}": "required"}).differs("required"),
]


def variable(key: str, value: str) -> Case:
    return setting(key, {}, {"KAFKA_" + key.upper().replace(".", "_"): value})


def jaas_variable(rest: str) -> Case:
    return login({}, {"KAFKA_LISTENER_NAME_OUTER_PLAIN_SASL_JAAS_CONFIG": f"{PLAIN} required {rest}"})


_RULES = "ssl.principal.mapping.rules"
VARIABLES = [jaas_variable(rest) for rest in (
    'user_a="x";', '\\\n  user_a="x" \\\n  user_b="y";\n', '\\\r\n  user_a="x";', r'user_a=\"x\" user_b=\"y z\";', r'user_a\="x";',
    r'\ user_a="x" \ user_b="y";',
    r'\n user_a="x";', 'user_a=x\\\n  y;', r'user_a=\"a\\\"b\";', r"user_a=\'x\';",
)] + [variable(_RULES, rules) for rules in (
    r"RULE:^CN=(\\w+),.*$/$1/", r"RULE:^CN=(.*?)\\.example\\.com,.*$/$1/L,DEFAULT", r"RULE:^CN=([\\w.-]+)\\\\,.*/$1/", r"RULE:^CN=spiffe:\\/\\/(.*)$/$1/",
    "RULE:^CN=(.*?),OU=A$/$1/,\\\n  DEFAULT", r"RULE:a/b/,RULE:^CN=app\\-(\\d+)$/$1/",
)] + [
    variable("ssl.keystore.key", r"-----BEGIN PRIVATE KEY-----\nAAAA\nBBBB\n-----END PRIVATE KEY-----\n"),
    variable("ssl.keystore.certificate.chain", "-----BEGIN CERTIFICATE----- \\\n AAAA \\\n -----END CERTIFICATE-----"),
    variable("ssl.truststore.certificates", r"-----BEGIN CERTIFICATE-----\r\nAAAA\r\n-----END CERTIFICATE-----"),
    variable("sasl.kerberos.principal.to.local.rules", r"RULE:[1:$1@$0](.*@AD\\.COM)s/\\$?@.*//,DEFAULT"),
    variable("sasl.enabled.mechanisms", "PLAIN,\\\n  SCRAM-SHA-256"),
    variable("advertised.listeners", r"PLAINTEXT\://localhost\:9092"),
    variable("connections.max.reauth.ms", r"\u0031"),
    # These work literally, and keep that meaning.
    jaas_variable(r'user_a="a\"b";').differs({"user_a": 'a"b'}),
    jaas_variable(r'user_a="a\\\\b";').differs({"user_a": r"a\\b"}),
    jaas_variable('\n  user_a="x";').differs({"user_a": "x"}),
    *(variable(key, value).differs(value) for key, value in (
        ("ssl.key.password", r"a\nb"), ("ssl.key.password", "a\\"), ("ssl.key.password", r"a\\b"), ("ssl.key.password", r"a\user"),
        (_RULES, r"RULE:^CN=(\w+),.*$/$1/"), ("sasl.kerberos.principal.to.local.rules", r"RULE:[1:$1](\w+)s/(.*)/AD\\$1/"),
        (_RULES, r"RULE:^CN=(.*)\\,(.*)$/$1/"), (_RULES, r"RULE:^CN=((?:\\.|[^,])+).*$/$1/"), (_RULES, r"RULE:^CN=(.*)$/corp\\svc/"))),
]


def _der(tag: int, content: bytes) -> bytes:
    return bytes([tag, len(content)] if len(content) < 128 else [tag, 0x82, len(content) >> 8, len(content) & 255]) + content


_OIDS = {"CN": "550403", "C": "550406", "L": "550407", "ST": "550408", "STREET": "550409", "O": "55040a", "OU": "55040b", "DC": "0992268993f22c640119",
         "UID": "0992268993f22c640101", "email": "2a864886f70d010901", "serial": "550405", "title": "55040c", "surname": "550404", "postal": "550411",
         "organization_id": "550461", "jurisdiction": "2b0601040182373c020103", "long": "2b" + "8f7f" * 70}
UTF8, NUMERIC, PRINTABLE, TELETEX, IA5, UNIVERSAL, BMP = 12, 18, 19, 20, 22, 28, 30


def subject(*relative_names: list[tuple[str, str]], tag: int = UTF8, encoding: str = "utf-8") -> Case:
    sets = (b"".join(_der(0x30, _der(6, bytes.fromhex(_OIDS[kind])) + _der(tag, value.encode(encoding))) for kind, value in name) for name in relative_names)
    return Case({"kind": "subject", "der": list(_der(0x30, b"".join(_der(0x31, each) for each in sets))), "content": repr(relative_names)})


SUBJECTS = [subject([(kind, "x1")], tag=tag) for kind in _OIDS for tag in (UTF8, PRINTABLE, IA5)] + [subject([("CN", value)]) for value in (
    "Doe, John", "a+b=c", '"a"', "<a>;b", "#1", "a#1", "a\\b", " a ", "  a  b  ", " ", "", "\ra\r", "a\nb\tc", "a\0b", "Müller €😀", "*.example.com",
    "spiffe://a/b", "a@b",
)] + [
    subject(), subject([("C", "DE")], [("O", "Shop")], [("OU", "a")], [("OU", "b")], [("CN", "web")], [("email", "a@b.c")]),
    subject([("DC", "com")], [("OU", "a"), ("CN", "b")], [("CN", "c"), ("UID", "d")]), subject([("CN", "a_b")], tag=TELETEX),
    subject([("CN", "123")], tag=NUMERIC), subject([("CN", "a")], tag=UNIVERSAL, encoding="utf-32-be"),
    subject([("title", "a")], tag=BMP, encoding="utf-16-be"),
]
# Java 17 decodes these as if they were UTF-8. Braid decodes them by their type, as Java 25 does.
SUBJECTS_BY_TYPE = [subject([("CN", "Müller")], tag=TELETEX, encoding="latin-1"), subject([("CN", "Müller")], tag=BMP, encoding="utf-16-be")]

NAMES = ["CN=web,OU=ServiceUsers,O=Shop,L=Unknown,ST=Unknown,C=US", "CN=Admin_1,OU=Admin,O=Shop", "CN=kafka-1.prod.example.com", r"CN=Doe\, John,O=A\+B",
         "CN=Müller Straße,O=Bäckerei", "1.2.840.113549.1.9.1=#16056140622e63,CN=a@b.c", "CN=spiffe://shop/ns/web", "CN=a+UID=7,DC=example,DC=com",
         "CN=İı\u017f\u212aǅ",
         "CN=ΟΔΟΣ,O=ΣΟΦΙΑ", "CN=[x]^`&", ""]


def rules(text: str, *subjects: str) -> Case:
    return Case({"kind": "rules", "rules": text, "subjects": list(subjects) or NAMES})


RULES = [rules(text) for text in (
    "DEFAULT", "", " DEFAULT , ", ",,DEFAULT", "default", "DEFAULT,RULE:.*/a/", "RULE:.*/app/", "RULE:^.*$/app/", "RULE:.+/app/", "RULE:.*?/-/",
    "RULE:(.*)/<$1>/",
    "RULE:^CN=(.*?),OU=Admin.*$/$1/, RULE:^CN=(.*?),OU=(.*?),O=(.*?),.*$/$1@$3/L,\n RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/U, DEFAULT",
    "RULE:^CN=([^,]*).*$/$1/U", "RULE:^CN=([^,]*).*$/$1/L", "RULE:CN=(.*?)/$1/", "RULE:CN=(.*?),?.*/$1/", r"RULE:^CN=(\w+),.*$/$1/",
    "RULE:^CN=([A-z&&[^_]]+).*$/$1/",
    "RULE:^CN=([[:alpha:]]*).*$/$1/", "RULE:^CN=([a-z[0-9]]+).*$/$1/", "RULE:^CN=([^a-c[x-z]]+).*$/$1/", r"RULE:^CN=([\w-.]+).*$/$1/",
    r"RULE:^CN=([]\[x^]+).*/$1/",
    r"RULE:^CN=(\p{Alpha}+).*$/$1/", r"RULE:^CN=(\p{L}+)\P{L}.*$/$1/", r"RULE:^CN=([\p{IsL}&&[^\p{Lu}]]*).*$/$1/", r"RULE:(?i)^cn=(\p{Lu}+).*$/$1/",
    r"RULE:CN=(\pL+).*/$1/",
    "RULE:(?i)^cn=([a-z]+).*$/$1/", "RULE:(?i)^cn=MÜLLER.*$/x/", "RULE:(?i)^cn=..(s|x)(k|y).$/x/", "RULE:^(?i:cn)=(?s)(.*)$/$1/", "RULE:(?m)CN=(.*)$/$1/",
    r"RULE:^CN=((?:\\.|[^,\\])+).*$/$1/", r"RULE:^CN=(.*)\\, (.*?),.*$/$2.$1/L", r"RULE:^CN=spiffe:\/\/(.*)\/ns\/(.*)$/$1\/$2/",
    r"RULE:^\QCN=kafka-1.\E(.*)$/$1/",
    "RULE:^CN=(?<name>[^,]+),(?<rest>.*)$/${name}/", "RULE:^CN=(a)?(.*)$/[$1]$2/", "RULE:^CN=(.*)$/$0$01$10/", "RULE:^CN=(.*)$/$1@$4/",
    r"RULE:^CN=(.*)$/\$1\\\x/",
    "RULE:(.)(.)(.)(.)(.)(.)(.)(.)(.)(.)(.).*/$11$10$12/", "RULE:^CN=(.*)$//", "RULE://x/", "RULE:^CN=.{1,3}(.{2,}?),.*$/$1/",
    "RULE:^(?:[A-Z]+=([^,]+),?)+$/$1/",
    r"RULE:^CN=M\u00fc(\x6c+)\x{65}\0162\h(\S+)\z/$1$2/", r"RULE:\ACN=(\D+)\d.*\Z/$1/", "RULE:CN=web|CN=.*/x/", "RULE:^CN=(.*)}?]?$/$1/", "RULE:^CN=(.*)$/$1",
    "RULE:^CN=(.*)$/$1/X",
    "RULE:^CN=(.*)$/$1/LU", "RULE:(/x/", "RULE:[/x/", "RULE:a{/x/", "RULE:*/x/", r"RULE:\y/x/", "RULE:(?P<n>.*)/x/", "RULE:[z-a]/x/",
    "RULE:[1:$1@$0](.*@EXAMPLE.COM)s/@.*//",
)] + [
    rules(r"RULE:.*\bweb\b.*/web/,DEFAULT", "CN=web,O=a", "CN=webs"),
    rules("RULE:CN=(.*)/$1/,RULE:(?s)CN=(.*)/other/", "CN=a\nb", "CN=a\rb", "CN=a\u0085b", "CN=a\u2028b", "CN=a😀"),
    rules(r"RULE:CN=a\sb/x/,DEFAULT", "CN=a\vb", "CN=a\u00a0b"),
    rules("RULE:^CN=(.*)$/$1/ L", "CN=A").differs(["a"]),
    # Braid rejects the certificate where it cannot reproduce Java's result, and does not try the next rule.
    rules("RULE:^CN=(.*)$\n/$1/,DEFAULT", "CN=a\n").differs([None]),
    rules(r"RULE:CN=M\b.*/x/,DEFAULT", "CN=M€").differs([None]),
    rules("RULE:CN=(.*)/$1/L", "CN=ΟΔΟΣ-Α").differs([None]),
    *(rules(f"RULE:{pattern}/x/").refused("unsupported in a regular expression") for pattern in (
        "^(?=.*OU=Admin)CN=.*", "^CN=(?!admin).*", "(?<=a)b", "(?>a)", "a*+", r"(a)\1", r"(?<n>a)\k<n>", "(.*)*", "(?:(a)b)*", "(?x) a", "(?iu)ä", r"(?U)\w",
        r"\p{IsLatin}",
        r"\p{javaLowerCase}", r"\R", "a{1001}", "[a&&]", "a{2}{3}")),
    *(rules(f"RULE:{rule}/").refused("each $ in a replacement") for rule in (".*/$1", "(.*)/$2$3", "(.*)/a$", "(.*)/${name}", r"(.*)/\$2")),
    rules("RULE:a/b/\nDEFAULT").refused("each item must be"),
]

TOPICS = ["orders", "orders.eu", "orders-1", "Orders_2", "__consumer_offsets", "a"]
SUBSCRIPTIONS = [Case({"kind": "subscription", "pattern": pattern, "topics": TOPICS}) for pattern in (
    ".*", "orders", r"orders\..*", r"^orders[-_]\d+$", "(?i)orders.*", "[[:alpha:]]+", r"\p{Lu}.*", r"\Qorders.\E.*", "[a-z&&[^o]]+", "(?P<n>a)|orders",
    "(?!__).*", r"(a)\1",
    "a*+", "*", "(", "[^_].*", "a{1,2}", "a{1001}", "", r"\w+", r"(?U)o.*")]
CLIENT_MATCHES = [Case({"kind": "client_match", "pattern": pattern}) for pattern in (
    "app-.*", "*", "(", "[a", "a{", r"\y", "a)", "[z-a]", "(?<1>a)")]
CLIENT_MATCHES += [Case({"kind": "client_match", "pattern": pattern}).refused("unsupported in a regular expression")
                   for pattern in ("(?!test).*", r"(a)\1", r"\p{IsLatin}+", "a++")]

PRINCIPALS = ["alice@SHOP.TEST", "Alice@AD.SHOP.TEST", "kafka/one.shop.test@SHOP.TEST", "nn/master@HADOOP", "App.billing.reader@AD.SHOP.TEST",
              "a/b/c@SHOP.TEST", "HOST1$@AD.SHOP.TEST", "Müller@SHOP.TEST", "banana/@shop.test", "a@b@SHOP.TEST", "ambari-qa-cluster@HADOOP"]


def kerberos_rules(text: str, *principals: str) -> Case:
    return Case({"kind": "kerberos_rules", "rules": text, "realm": "SHOP.TEST", "subjects": list(principals) or PRINCIPALS})


KERBEROS_RULES = [kerberos_rules(text) for text in (
    "DEFAULT", "default", "DEFAULT/L", "RULE:[1:$1]", "RULE:[2:$1],DEFAULT", "RULE:[1:$1@$0],DEFAULT", "RULE:[1:$1]/L , RULE:[2:$2.$1]/U", "RULE:[1:$1]L",
    "RULE:[1:$1@$0](.*@AD.SHOP.TEST)s/@.*//,DEFAULT", r"RULE:[1:$1@$0](.*@AD\.SHOP\.TEST)s/@.*///L,DEFAULT", "RULE:[1:$1@$0](.*@AD.SHOP.TEST)s/@.*//L",
    "RULE:[2:$1@$0]([nd]n@HADOOP)s/.*/hdfs/,RULE:[1:$1@$0](ambari-qa-cluster@HADOOP)s/.*/ambari-qa/,DEFAULT", "RULE:[2:$1@$0](kafka@.*)s/.*/k/g",
    r"RULE:[1:$1](App\..*)s/App\.(.*)/$1/g,DEFAULT", r"RULE:[1:$1](.*\$)s/\$//L", "RULE:[2:$1]s/a/o/", "RULE:[2:$1]s/a/o/g/U", "RULE:[2:$1]s/x*/-/g",
    "RULE:[2:$1;$2](.*;master)s/;master$//", "RULE:[1:$1]s/(?<first>.).*/${first}/", "RULE:[1:$01$0]s/[.]//g", "RULE:[1:$1]()",
    "RULE:[3:$3],RULE:[0:x],DEFAULT", "RULE:[1:$1]((a|b).*)", "RULE:[1:$1](.{1,3})", "RULE:[:$1]", "RULE:[1:$1]s/a/b", "RULE:[1:$1] DEFAULT",
    "DEFAULT,RULE:[1:$1@$0]s/@AD[.]SHOP[.]TEST$///L", "RULE:[1:$1]([)", "RULE:[1:$1]/l",
)] + [
    kerberos_rules("RULE:[1:$2]").refused("must name the realm"),
    kerberos_rules("RULE:[1:$1]s/a/$1/").refused("must name a group"),
    kerberos_rules("RULE:[1:$1]s/.*//", "alice@SHOP.TEST").differs([None]),
]

TABLES = {"properties": PROPERTIES, "jaas_strings": JAAS_STRINGS, "jaas_files": JAAS_FILES, "providers": PROVIDERS, "prefixes": PREFIXES,
          "variables": VARIABLES,
          "subjects": SUBJECTS, "rules": RULES, "kerberos_rules": KERBEROS_RULES, "subscriptions": SUBSCRIPTIONS, "client_matches": CLIENT_MATCHES}
