/** The state of transaction coordinators; each partition's leader coordinates the transactional ids in it. */
export const TRANSACTIONS_TOPIC = "__transaction_state";
