using System.ComponentModel.DataAnnotations;
using GrainDb.Client;

namespace GrainDb.Tracker;

public sealed record CommentForm([Required, MaxLength(100)] string Author, [Required, MaxLength(10_000)] string Text);

internal static class Comments
{
    public static async Task<IResult> AddAsync(GrainDbClient db, Store store, long id, CommentForm form)
    {
        var comment = new Comment(Keys.User(form.Author), form.Text, DateTimeOffset.UtcNow);
        var result = await db.TransactAsync(
            new TransactionRequest()
                .CheckExists(store.Issues, Keys.Issue(id))
                .CheckExists(store.Users, comment.Author)
                .Put(store.Comments, Keys.NewComment(id), comment)
        );
        return result.IsCommitted ? Results.Ok(comment) : Results.NotFound();
    }

    public static IAsyncEnumerable<Comment> ListAsync(Store store, long id) =>
        store.Comments.ScanAsync(KeyRange.Prefix(Keys.Comments(id))).Select(entry => entry.Value);
}
