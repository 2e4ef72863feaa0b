# ACLs and client quotas.
foreach(name acls matrix propagation quotas shares)
  braid_python_test(authorization.${name} ${name}_test.py)
endforeach()
braid_python_test(authorization.indirect indirect_test.py)
braid_python_test(authorization.token_matrix token_matrix_test.py)
braid_python_test(authorization.audit audit_test.py)
