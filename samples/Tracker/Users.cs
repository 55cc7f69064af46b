using System.ComponentModel.DataAnnotations;

namespace GrainDb.Tracker;

public sealed record UserForm([Required, EmailAddress] string Email);

internal static class Users
{
    /// <summary>If another user has the address, the put throws, and <see cref="DatabaseErrors"/> answers.</summary>
    public static async Task<User> SaveAsync(Store store, string name, UserForm form)
    {
        var user = new User(name, form.Email);
        await store.Users.PutAsync(Keys.User(name), user);
        return user;
    }

    public static async Task<IResult> DeleteAsync(Store store, string name) =>
        await store.Users.DeleteIfExistsAsync(Keys.User(name)) ? Results.NoContent() : Results.NotFound();
}
