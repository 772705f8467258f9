CREATE INDEX organizations_token_limit ON organizations (max_token_days, id)
