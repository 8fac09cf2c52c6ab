package agentsim

import (
	"context"
	"fmt"
	"strconv"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
)

const (
	bankPrefix = "bank/"
	accounts   = 4
)

// account is absent until its first transfer, and has a balance of 0 until then.
type account struct {
	balance int
	index   uint64
}

// transfer checks that the balances add up to 0, and moves an amount between two accounts.
func (p *program) transfer() {
	bank := map[string]account{}
	sum := 0
	err := p.call("lists the accounts", func(ctx context.Context) (any, error) {
		list, err := p.client.List(ctx, bankPrefix, client.ListOptions{})
		for _, item := range list.Items {
			balance, _ := strconv.Atoi(*item.Value) // any other value spoils the sum
			bank[item.Key] = account{balance, item.Index}
			sum += balance
		}
		return bank, err
	})
	if err != nil {
		return
	}
	if sum != 0 {
		p.w.violate("the accounts on %s add up to %d: %+v", p.name, sum, bank)
	}
	var txn api.Txn
	first := p.dice.below(accounts)
	amount := 1 + p.dice.below(100)
	for i, change := range []int{-amount, amount} {
		key := fmt.Sprint(bankPrefix, (first+i)%accounts)
		balance := strconv.Itoa(bank[key].balance + change)
		txn.Compare = append(txn.Compare, api.Compare{Key: key, Index: bank[key].index})
		txn.Then = append(txn.Then, api.Operation{Op: "put", Key: key, Bytes: api.BytesOf([]byte(balance))})
	}
	var result api.TxnResult
	err = p.call(fmt.Sprintf("transfers %d if %+v", amount, txn.Compare), func(ctx context.Context) (_ any, err error) {
		result, err = p.client.Txn(ctx, txn)
		return result, err
	})
	if err == nil && result.Succeeded {
		p.w.count("judged: transfers")
	}
}
