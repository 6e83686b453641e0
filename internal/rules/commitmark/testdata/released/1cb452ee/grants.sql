CREATE USER `holdfast_proxy`@`localhost` IDENTIFIED BY PASSWORD 'invalid' ACCOUNT LOCK
GRANT USAGE ON *.* TO `holdfast_proxy`@`localhost` IDENTIFIED BY PASSWORD 'invalid'
GRANT SELECT, INSERT, UPDATE, DELETE, EXECUTE ON `holdfast\_proxy`.* TO `holdfast_proxy`@`localhost`
GRANT EXECUTE ON PROCEDURE `holdfast_proxy`.`open_mark` TO PUBLIC
GRANT EXECUTE ON PROCEDURE `holdfast_proxy`.`set_mark` TO PUBLIC
GRANT EXECUTE ON PROCEDURE `holdfast_proxy`.`set_row_count` TO PUBLIC
GRANT EXECUTE ON PROCEDURE `holdfast_proxy`.`fence_mark` TO PUBLIC
