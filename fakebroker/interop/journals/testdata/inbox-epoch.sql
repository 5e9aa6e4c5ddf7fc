INSERT INTO ottla_journal_position VALUES ('shop', 'input', -1, 'billing', 0);
INSERT INTO ottla_journal_position VALUES ('shop', 'input', 0, 'dGhlLWlkLW9mLWEtdG9waQ', 2);
INSERT INTO ottla_journal_position VALUES ('shop', 'input', -2, 'epoch1=dGhlLWlkLW9mLWEtdG9waQ,0', 2);
