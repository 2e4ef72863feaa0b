# ACLs and client quotas.
foreach(name acls matrix propagation quotas)
  braid_python_test(authorization.${name} ${name}_test.py)
endforeach()
