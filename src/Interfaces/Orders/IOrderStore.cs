using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Orders;

/// <summary>
/// The data of the order workflow's services that a node offers to the API in its process: stock, accounts and
/// shipments. Orders themselves are sagas. Expected failures are results. Reads are linearizable. Setting a row
/// replaces it, also while orders are running. If such an order is undone later, it adds its part to the new value.
/// </summary>
public interface IOrderStore
{
    /// <summary>Creates an article, or sets its stock and its price.</summary>
    /// <param name="article">
    /// Its name has only A-Z a-z 0-9 . _ - and its stock is 0 to <see cref="OrderLimits.MaxAvailable"/>.
    /// </param>
    /// <param name="idempotency">Lets a repeated request take effect once; null for none.</param>
    /// <param name="timeout">Limit for the whole operation.</param>
    /// <param name="cancellationToken">The caller gave up: the change can still happen.</param>
    Task<OrderAnswer<Article>> SetArticleAsync(
        Article article,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Reads an article; fails with <see cref="Errors.ErrorCode.ArticleNotFound"/> when there is none.
    /// </summary>
    Task<OrderAnswer<Article>> FindArticleAsync(string sku, TimeSpan timeout, CancellationToken cancellationToken);

    /// <summary>Creates an account, or sets its balance.</summary>
    /// <param name="account">Its name has only A-Z a-z 0-9 . _ -.</param>
    /// <param name="idempotency">Lets a repeated request take effect once; null for none.</param>
    /// <param name="timeout">Limit for the whole operation.</param>
    /// <param name="cancellationToken">The caller gave up: the change can still happen.</param>
    Task<OrderAnswer<Account>> SetAccountAsync(
        Account account,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Reads an account; fails with <see cref="Errors.ErrorCode.AccountNotFound"/> when there is none.
    /// </summary>
    Task<OrderAnswer<Account>> FindAccountAsync(string id, TimeSpan timeout, CancellationToken cancellationToken);

    /// <summary>
    /// Reads the shipment of an order; fails with <see cref="Errors.ErrorCode.ShipmentNotFound"/> when none was
    /// created.
    /// </summary>
    Task<OrderAnswer<Shipment>> FindShipmentAsync(string order, TimeSpan timeout, CancellationToken cancellationToken);
}
