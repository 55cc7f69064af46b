namespace GrainDb.Shop;

internal static class Articles
{
    public static async Task<IResult> DeliverAsync(string item, int add, decimal price, Store store)
    {
        if (add < 1 || price is <= 0 or > 1_000_000)
            return Results.BadRequest("a delivery needs at least one piece, and a price above 0 and up to 1000000");

        var stored = await store.Articles.UpdateAsync(Store.ArticleKey(item), found => new Article(
            price,
            (found?.Value.Left ?? 0) + add
        ));
        return Results.Ok(stored.Value);
    }

    public static async Task<IResult> GetAsync(string item, Store store) =>
        await store.Articles.GetAsync(Store.ArticleKey(item)) is { } found
            ? Results.Ok(found.Value)
            : Results.NotFound();
}
