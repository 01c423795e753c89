export { amountOf, amountText, expectedAmount, wholeNumber } from "../../platform/format/amounts.js";
