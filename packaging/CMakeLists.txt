# What `cmake --install` installs, and the .deb and tarball that `./dev package` builds from it.
install(TARGETS braid RUNTIME DESTINATION bin)
if(braid_gcc_runtime_folder)
  install(CODE [[file(RPATH_SET FILE "$ENV{DESTDIR}${CMAKE_INSTALL_PREFIX}/bin/braid" NEW_RPATH "$ORIGIN/../lib/braid")]])
  install(DIRECTORY ${braid_gcc_runtime_folder}/ DESTINATION lib/braid)
  install(FILES /usr/share/doc/libstdc++6/copyright DESTINATION share/doc/braid RENAME copyright.gcc OPTIONAL)  # all versions have these terms
endif()
install(FILES braid.1 DESTINATION share/man/man1)
install(FILES completion/braid.bash DESTINATION share/bash-completion/completions RENAME braid)
install(FILES completion/braid.zsh DESTINATION share/zsh/vendor-completions RENAME _braid)
install(FILES completion/braid.fish DESTINATION share/fish/vendor_completions.d)
install(FILES braid.service DESTINATION lib/systemd/system)
install(FILES braid.sysusers DESTINATION lib/sysusers.d RENAME braid.conf)
install(FILES server.properties DESTINATION share/braid)
install(DIRECTORY kubernetes/chart/monitoring DESTINATION share/braid)
install(DIRECTORY kubernetes/chart DESTINATION share/braid)
install(FILES ../LICENSE DESTINATION share/doc/braid RENAME copyright)
install(FILES /usr/share/doc/libjs-chart.js/copyright DESTINATION share/doc/braid RENAME copyright.chart.js OPTIONAL)  # embedded in the program
install(FILES /usr/share/doc/libcli11-dev/copyright DESTINATION share/doc/braid RENAME copyright.cli11 OPTIONAL)  # compiled into the program
install(FILES /usr/share/doc/libprotozero-dev/copyright DESTINATION share/doc/braid RENAME copyright.protozero OPTIONAL)  # compiled into the program
install(FILES ../README.md ../CONTRIBUTING.md ../LICENSE DESTINATION share/doc/braid)
install(DIRECTORY ../docs DESTINATION share/doc/braid)
# `braid compat` runs this Python package.
install(DIRECTORY ../compat-tests/braid_compat DESTINATION share/braid PATTERN __pycache__ EXCLUDE)
file(CREATE_LINK ${PROJECT_SOURCE_DIR}/compat-tests/braid_compat ${PROJECT_BINARY_DIR}/braid_compat SYMBOLIC)  # for the program before it is installed
# Only the .deb writes to /etc: dpkg preserves an operator's edits, and `cmake --install` would overwrite them.
install(FILES server.properties DESTINATION /etc/braid COMPONENT debian EXCLUDE_FROM_ALL)

set(CPACK_GENERATOR DEB TGZ)
set(CPACK_BRAID_PYTHON ${Python3_EXECUTABLE})
set(CPACK_BRAID_GCC_VERSION ${braid_gcc_version})
set(CPACK_PRE_BUILD_SCRIPTS ${CMAKE_CURRENT_SOURCE_DIR}/complete_package.cmake)
set(CPACK_PROJECT_CONFIG_FILE ${CMAKE_CURRENT_SOURCE_DIR}/per_generator.cmake)
set(CPACK_PACKAGE_CONTACT "Braid maintainers")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "Message broker for Kafka clients with one shared commit log")
set(CPACK_PACKAGE_FILE_NAME braid-${PROJECT_VERSION}-linux-${CMAKE_SYSTEM_PROCESSOR})
set(CPACK_PACKAGE_CHECKSUM SHA256)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION net)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
# For TLS to an identity provider or etcd without a trust store. The image installs no recommended packages.
set(CPACK_DEBIAN_PACKAGE_DEPENDS ca-certificates)
set(CPACK_DEBIAN_PACKAGE_RECOMMENDS libgssapi-krb5-2)  # loaded only if Kerberos is configured
set(CPACK_DEBIAN_PACKAGE_SUGGESTS python3)  # for `braid compat`
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA ${CMAKE_CURRENT_SOURCE_DIR}/conffiles ${CMAKE_CURRENT_SOURCE_DIR}/postinst ${CMAKE_CURRENT_SOURCE_DIR}/prerm)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
include(CPack)
